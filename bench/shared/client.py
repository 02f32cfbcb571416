"""A client of the database or of another service: the probe of drills."""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

from bench.shared.place import Place

from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.drill.probes.by_service import PROBES
from quorate.drill.probes.sql import Sql
from quorate.hosts import Host
from quorate.hosts.waiting import until

SERVICE = "database"
NAME = "bench"
"""The name of the client's schema, queue or domain."""
READ_LIMIT = 60.0
"""Seconds to find an active node that answers."""


def sql(place: Place, active: Callable[[], Awaitable[str]], records: Path) -> Sql:
    """A client that has neither a schema nor an account yet.

    Args:
        place: the lab.
        active: returns the node whose MariaDB executes the clients' statements. Raises HostError if there is none.
        records: the folder for the client's record.
    """
    return Sql(_context(place, active, records, SERVICE))


def _context(place: Place, active: Callable[[], Awaitable[str]], records: Path, service: str) -> ProbeContext:
    async def active_host() -> Host:
        return await place.hosts.host(await active())

    site = place.site
    return ProbeContext(
        service=site.design.services[service],
        name=NAME,
        folder=records,
        active_host=active_host,
        secret=lambda secret: site.secrets.read(secret).decode(),
        authority=site.authority.ca,
        services=site.design.services,
        internal_authority=site.internal_authority.ca,
    )


@contextlib.asynccontextmanager
async def client(
    place: Place, active: Callable[[], Awaitable[str]], records: Path, service: str = SERVICE
) -> AsyncIterator[Probe]:
    """A client of a service. Its data and account are deleted afterwards, so that every trial starts with the same
    data. The other arguments are those of `sql`.
    """

    async def deleted() -> bool:
        await probe.revoke_access()
        await probe.erase()
        return True

    probe = PROBES[service](_context(place, active, records, service))
    await probe.prepare()
    try:
        yield probe
    finally:
        await until(deleted, READ_LIMIT)
