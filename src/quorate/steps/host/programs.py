"""The package with Quorate's programs on a host (`quorate.services.blocks.node_programs`)."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.services.blocks import node_programs
from quorate.steps.host.files import WriteFile, WriteFiles, write
from quorate.steps.step import Phase, View


@dataclass(frozen=True)
class InstallPrograms:
    """Writes this version, and switches to it. It must precede the files that start the programs."""

    host: str
    files: tuple[WriteFile, ...] = field(repr=False)
    phase: ClassVar[Phase] = Phase.FILES
    title: ClassVar[str] = "install Quorate's programs"

    def requests(self) -> Mapping[str, Request]:
        """The hashes of the files."""
        return {self.host: Request(files=frozenset(each.path for each in self.files))}

    def differs(self, view: View) -> str | None:
        """Another version, or a damaged file of this one."""
        if self.files[-1].differs(view):
            return "another version" if view[self.host].files.get(node_programs.SWITCH) else "missing"
        return next((f"{each.path}: {why}" for each in self.files if (why := each.differs(view))), None)

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Each file is on the disk before the next one is written, and the switch is the last one."""
        due = tuple(each for each in self.files if each.differs(view))
        await WriteFiles(self.host, due).do(hosts, view, lambda _line: None)


def install(host: str, secret: Callable[[str], bytes]) -> InstallPrograms:
    """The step for a host."""
    return InstallPrograms(host, tuple(write(host, file, secret) for file in node_programs.package()))
