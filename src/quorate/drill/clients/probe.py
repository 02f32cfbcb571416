"""The interface of a probe. A new one is a module in `drill.probes`, named in its service's `DECLARATION`.

A module has two parts: for the probe's process a `load.Client`, run under `if __name__ == "__main__"`, and for the
drill a `Probe`, created from a `ProbeContext`. It imports `quorate.hosts`, and modules that depend on it, for types
only. That way the process starts quickly.
"""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from quorate.drill.clients.ledger import Found
from quorate.drill.clients.load import Config

if TYPE_CHECKING:
    from quorate.design.model import ServiceDesign
    from quorate.hosts import Host


@dataclass(frozen=True)
class ProbeContext:
    """The service that a probe uses, and the drill's data for it."""

    service: "ServiceDesign"
    name: str
    """A name, unique to the drill, for all objects that the probe creates: a letter, then letters, digits and `_`."""
    folder: Path
    """The drill's folder."""
    active_host: Callable[[], Awaitable["Host"]]
    """Returns the active node of the service. Raises HostError if there is none."""
    secret: Callable[[str], str]
    """Returns a secret of the site by its name."""
    authority: Path
    """The file with the CA certificates that TLS clients trust."""
    services: Mapping[str, "ServiceDesign"]
    """All services of the design, for a probe that needs another one, such as Identity for a token."""
    internal_authority: Path = Path()
    """The file with the CA of the database's certificate."""
    server: str = ""
    """The floating IP of the first server, for a probe that uses it."""

    @property
    def record(self) -> Path:
        """The path of the probe's record."""
        return self.folder / f"{self.service.name}.tsv"


class Probe:
    """The base class for the drill's part of a probe. All methods except `config` may raise HostError."""

    module: str
    """The module for `python -m`."""
    what: str
    """The objects that it writes, in the plural: `rows`."""
    rate: float
    """Operations per second, with other probes on the same machine."""
    rate_alone: float
    """Operations per second, if it is the only probe that writes."""
    writes: bool
    """Whether its operations leave data in the service that can be read back."""

    def __init__(self, context: ProbeContext) -> None:
        self._context = context

    def config(self, rate: float) -> Config:
        """The configuration of the process. Its `output` is the `record` of the context."""
        raise NotImplementedError

    async def prepare(self) -> None:
        """Creates the schema, queue or domain for the test data, or checks that the service answers."""

    async def read_back(self) -> Found:
        """Reads all test data. Called after the process has ended, for each replica while it is active."""
        return Found(())

    async def revoke_access(self) -> None:
        """Removes accounts and other access after every drill. May be called again."""

    async def erase(self) -> None:
        """Deletes the test data. Not called after a failed drill, where it helps to find the cause."""
