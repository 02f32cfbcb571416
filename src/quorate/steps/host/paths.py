"""Verifies a host's networks before `apply` gives services their settings for them (`quorate.design.paths`)."""

import json
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate import node
from quorate.design.model import HostDesign
from quorate.design.paths import FILE
from quorate.errors import Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.steps.host.files import WriteFile, write
from quorate.steps.step import Phase, View


@dataclass(frozen=True)
class VerifyPaths:
    """Sends packets of each network's MTU to other hosts, and resolves names."""

    host: str
    file: WriteFile
    phase: ClassVar[Phase] = Phase.NETWORKS
    title: ClassVar[str] = "verify the networks"

    def requests(self) -> Mapping[str, Request]:
        """The file with the requirements."""
        return self.file.requests()

    def differs(self, view: View) -> str | None:
        """Due before that file is written."""
        return "an MTU, a name or a host is new" if self.file.differs(view) else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises Refused with all problems."""
        host = await hosts.host(self.host)
        if problems := await host.python(node.program("inspection/paths"), json.loads(self.file.content), timeout=300):
            raise Refused(".\n".join(problems), where=self.host, means="No service on this host was changed.")


def steps(host: HostDesign, secret: Callable[[str], bytes]) -> Iterator[VerifyPaths]:
    """The step, if the host has something to test."""
    return (VerifyPaths(host.name, write(host.name, file, secret)) for file in host.files if file.path == FILE)
