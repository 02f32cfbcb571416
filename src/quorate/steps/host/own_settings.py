"""Tests a site's own settings with the installed service, before its host gets any file."""

import json
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate import node
from quorate.design.model import HostDesign
from quorate.errors import Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.services.blocks.own_settings import WithOwnSettings
from quorate.steps.host.files import WriteFile, write
from quorate.steps.step import Phase, View

TIMEOUT = 300.0


@dataclass(frozen=True)
class VerifySettings:
    """Tests the own settings in one file. Each host does so, because a plugin may be missing on one of them."""

    host: str
    file: WithOwnSettings
    writing: WriteFile
    phase: ClassVar[Phase] = Phase.SETTINGS

    @property
    def title(self) -> str:
        return f"verify the own settings in {self.file.path}"

    def requests(self) -> Mapping[str, Request]:
        """The file."""
        return self.writing.requests()

    def differs(self, view: View) -> str | None:
        """Due before the file is written."""
        return "the file is new or has changed" if self.writing.differs(view) else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises Refused with all errors."""
        host, file = await hosts.host(self.host), self.file
        request = {"path": file.path, "units": file.restarts, **file.request}
        command = (
            "runuser",
            "--user",
            file.user,
            "--",
            "env",
            "--chdir=/",
            *file.release.variables,
            "python3",
            "-I",
            "-c",
        )
        done = await host.run(*command, node.program(file.tested_by), input=json.dumps(request), timeout=TIMEOUT)
        answer = json.loads(done.stdout.splitlines()[-1])  # a service's modules may print while they load
        for each in answer["warnings"]:
            say(f"{self.host}: warning: {file.path}: {each}")
        if answer["errors"]:
            raise Refused(
                "; ".join(answer["errors"]),
                where=self.host,
                means="The service would fail with these settings. This host keeps its present ones.",
                todo="Correct `settings` in the cluster file, or install what is missing. Then run `quorate apply` "
                "again.",
            )


def steps(host: HostDesign, secret: Callable[[str], bytes]) -> Iterator[VerifySettings]:
    """A step for each file with own settings."""
    for file in host.files:
        if isinstance(file, WithOwnSettings):
            yield VerifySettings(host.name, file, write(host.name, file, secret))
