"""The table of ports in docs/ports.md."""

import re
from dataclasses import dataclass
from pathlib import Path

from quorate.services.parts import Listener, Reach

PAGE = Path(__file__).parents[1] / "docs/ports.md"
REACHES = {
    "everywhere": Reach.CLIENTS,
    "its network": Reach.NETWORK,
    "the nodes and compute nodes": Reach.CLOUD,
    "the nodes": Reach.CLUSTER,
    "the node itself": Reach.HOST,
}


@dataclass(frozen=True)
class Port:
    """A port in the table, without its encryption."""

    number: int
    protocol: str
    process: str
    """Empty for the kernel."""
    user: str
    reach: Reach


def documented() -> dict[Port, str]:
    """All ports of the table, with their encryption."""
    found = {}
    for row in re.findall(r"^\| (\d.*) \|$", PAGE.read_text(), re.MULTILINE):
        ports, _, process, user, reach, encryption = (cell.strip(" `") for cell in row.split("|"))
        for port in ports.split(", "):
            number, _, protocol = port.partition("/")
            process = process.replace("kernel", "")
            found[Port(int(number), protocol or "tcp", process, user, REACHES[reach])] = encryption
    return found


def port_of(listener: Listener) -> Port:
    """A listener as in the table."""
    user = listener.user if listener.process else ""
    return Port(listener.port, listener.protocol, listener.process, user, listener.reach)
