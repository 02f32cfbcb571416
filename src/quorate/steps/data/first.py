"""The first server of a new cluster of servers, such as RabbitMQ's."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.steps.step import ClusterStep, Phase, View


@dataclass(frozen=True)
class ChooseFirst(ClusterStep):
    """Chooses the server that creates the cluster, if none has ever started. All others join it.

    Without this, servers that start together can form two clusters. Only `apply` knows that no server has data: a
    single host can't tell its first start from a lost disk. It chooses the last host, because a database starts on the
    first one.
    """

    what: str
    """The server, as in "broker"."""
    hosts: tuple[str, ...]
    started: str
    """A file that exists once a server has started."""
    begins: str
    """The file that marks the chosen server."""
    phase: ClassVar[Phase] = Phase.FILES

    @property
    def title(self) -> str:
        return f"let the {self.what} on {self.hosts[-1]} create the cluster of {self.what}s"

    def requests(self) -> Mapping[str, Request]:
        """Both files."""
        return dict.fromkeys(self.hosts, Request(files=frozenset({self.started, self.begins})))

    def differs(self, view: View) -> str | None:
        """Due only if neither file exists on any host."""
        known = any(view[host].files.get(path) for host in self.hosts for path in (self.started, self.begins))
        return None if known else f"no {self.what} has ever started"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Marks this server, durably."""
        await (await hosts.host(self.hosts[-1])).put(self.begins, b"")
