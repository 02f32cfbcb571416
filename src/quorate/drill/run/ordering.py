"""Options shared by all forms of `quorate drill`, and the `Drill` built from them."""

import contextlib
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass

from quorate.drill.audit import fencing_history
from quorate.drill.audit.fencing import BmcLog, PowerRequest
from quorate.drill.faults import FAULTS, POWER_LOSS, Fault, overlap
from quorate.drill.server import in_lab
from quorate.drill.spec import REPAIR_LIMIT, Drill, with_probe
from quorate.drill.tools import of_site
from quorate.errors import InputError
from quorate.lab import Lab
from quorate.site import Site

ANY_WORK = "any"


@dataclass(frozen=True)
class Options:
    """How a drill runs."""

    probe: tuple[str, ...] = ()
    rate: str = ""
    """The value of `--rate`, not parsed yet."""
    thorough: bool = True
    patience: float = REPAIR_LIMIT
    guarded: bool = False
    servers: int = 0
    during: str = ""
    """The work that each fault interrupts, or `ANY_WORK`."""
    one_out: bool = False

    def fault(self, name: str) -> Fault:
        """A fault with these overlaps. Raises InputError."""
        return overlap.overlapping(FAULTS[name], self.during, one_out=self.one_out)


DEFAULTS = Options()


@contextlib.asynccontextmanager
async def ordered(site: Site, options: Options, fault: Fault = POWER_LOSS, on: str = "one") -> AsyncIterator[Drill]:
    """Yields a drill with the tools of the site, which stay open until the block ends. Raises InputError."""
    async with site.hosts() as hosts, contextlib.AsyncExitStack() as stack:
        bmcs: BmcLog
        if site.lab.exists():
            bmcs = _BmcLogs(site.lab)
        else:
            bmcs = await stack.enter_async_context(fencing_history.followed(hosts, site.design))
        server = in_lab.existing(site)
        yield Drill(
            fault=fault,
            on=on,
            cluster=site.cluster,
            design=site.design,
            hosts=hosts,
            tools=of_site.tools(site, hosts),
            bmcs=bmcs,
            reports=site.folder / "drills",
            secret=lambda name: site.secrets.read(name).decode(),
            authority=site.authority.ca,
            internal_authority=site.internal_authority.ca,
            probe=options.probe,
            rates=rates(options.rate, options.probe or with_probe(site.design, server)),
            thorough=options.thorough,
            patience=options.patience,
            guarded=options.guarded,
            server=server,
            servers=options.servers,
            file=site.path,
        )


def names(text: str) -> tuple[str, ...]:
    """Splits a comma-separated list."""
    return tuple(name for name in text.split(",") if name)


def rates(text: str, services: Sequence[str]) -> dict[str, float]:
    """Parses `--rate` into a rate per service. Raises InputError."""
    found: dict[str, float] = {}
    for word in names(text):
        service, equals, number = word.rpartition("=")
        try:
            rate = float(number)
        except ValueError:
            rate = 0.0
        if not 0.1 <= rate <= 2000:
            raise InputError(
                f"`{number}` isn't a valid rate", where=f"--rate {text}", todo="use 0.1 to 2000 (operations/s)"
            )
        found |= {service: rate} if equals else dict.fromkeys(services, rate)
    return found


class _BmcLogs:
    """The logs of the lab's BMCs."""

    def __init__(self, lab: Lab) -> None:
        self._lab = lab

    def requests(self, node: str) -> Sequence[PowerRequest]:
        return [PowerRequest(**request) for request in self._lab.bmc_log(node)]
