"""Diagnostics of a failed drill: the inputs of Pacemaker's scheduler, whole journals, and versions.

Each node's are saved in `evidence/NODE/` in the drill's folder: `pe-input-*.bz2`, `journal.gz` and `versions.json`.
"""

import asyncio
import base64
import json
import time
from collections.abc import Collection
from pathlib import Path

from quorate import node
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts

SCHEDULER = "/var/lib/pacemaker/pengine"
"""Where Pacemaker's scheduler saves its inputs; each node has those of the time when it was the DC."""
MARGIN = 30.0
"""Seconds before the drill that are included, for the state before it and for clocks that differ."""
LIMIT = 180.0


async def collect(
    hosts: Hosts, design: Design, folder: Path, since: float, involved: Collection[str] = ()
) -> list[str]:
    """Fetches the diagnostics from all controllers at once. Returns a sentence for everything that is missing.

    Args:
        hosts: the connections to the nodes.
        design: has each node's packages.
        folder: the drill's folder.
        since: when the drill began, in seconds since the epoch.
        involved: compute nodes among these are included.
    """
    program = node.program("inspection/diagnostics")

    async def fetch(name: str) -> str:
        packages = sorted({"pacemaker", "corosync", "drbd-utils", "libc6", *design.all_hosts[name].packages})
        request = {"ago": time.time() - since + MARGIN, "scheduler": SCHEDULER, "packages": packages}
        try:
            answer = await (await hosts.host(name)).python(program, request, timeout=LIMIT)
        except HostError as error:
            return f"no diagnostics from {name}: {error.what}"
        place = folder / "evidence" / name
        place.mkdir(parents=True, mode=0o700)
        for file, content in answer["inputs"].items():
            (place / Path(file).name).write_bytes(base64.b64decode(content))
        (place / "journal.gz").write_bytes(base64.b64decode(answer["journal"]))
        versions = {"kernel": answer["kernel"], "packages": answer["packages"]}
        (place / "versions.json").write_text(json.dumps(versions, indent=2) + "\n")
        return f"{answer['left_out']} older inputs of the scheduler were left on {name}" if answer["left_out"] else ""

    names = [name for name in design.all_hosts if name in design.hosts or name in involved]
    return [line for line in await asyncio.gather(*map(fetch, names)) if line]
