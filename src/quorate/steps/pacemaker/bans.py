"""Restarts instances of clones: a ban stops each one, and its removal starts it again.

HAProxy learns of a stop from its next health check, so `drain.sh` would wait for a whole interval. A restart tells each
HAProxy at once, and ends that wait. After an interruption, the bans expire, and the checks correct HAProxy's state.
"""

import asyncio
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from lxml import etree

from quorate import node
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.waiting import Patience
from quorate.services import front
from quorate.services.blocks.before_stop import leaving
from quorate.steps.pacemaker.managed import Managed

RESTART_TIMEOUT = 300.0
"""Also the lifetime of a ban."""
CHECKED_WITHIN = 30.0
"""Seconds. More than the longest interval of HAProxy's checks."""
AWAIT_FILES = ("timeout", "10", "sh", "-c", 'for each; do until [ -e "$each" ]; do sleep 0.1; done; done', "sh")


@dataclass(frozen=True)
class Restart:
    """Instances that restart at the same time. All methods raise HostError."""

    hosts: Hosts
    instances: Sequence[tuple[str, Managed]]
    """Each with its host."""

    @property
    def _servers(self) -> set[str]:
        return {server for name, each in self.instances for server in each.backends.get(name, ())}

    async def do(self) -> None:
        """Changes all bans at once. Otherwise Pacemaker would complete the first action before it begins the others.

        Raises:
            Refused: HAProxy has no other server for one of them, or doesn't answer.
        """
        await self._await_others()
        host = await self.hosts.host(self.instances[0][0])
        end = await host.run("date", "--utc", f"--date={RESTART_TIMEOUT:g} seconds", "+%F %TZ")
        bans = constraints([(name, each.resource) for name, each in self.instances], end.stdout.splitlines()[-1])
        await host.run("cibadmin", "--modify", "--scope=constraints", "--xml-pipe", input=etree.tostring(bans))
        await self._announce()
        await wait_until_idle(host, RESTART_TIMEOUT)
        chosen = " or ".join(f"@id='{each.get('id')}'" for each in bans)
        await host.run("cibadmin", "--delete-all", "--force", f"--xpath=//rsc_location[{chosen}]")
        await wait_until_idle(host, RESTART_TIMEOUT)

    async def await_requests(self) -> None:
        """Until HAProxy uses them again, or for `CHECKED_WITHIN`. The next restart verifies that a server remains."""
        if servers := self._servers:
            async for _ in Patience(CHECKED_WITHIN):
                if all(found is None or servers <= {*found} for found in await self._in_use()):
                    return

    async def _await_others(self) -> None:
        """Pacemaker monitors an instance from its own host. HAProxy may reject it, for example for its certificate."""
        if not (stopping := self._servers):
            return
        backends = [
            (name, each, {*servers})
            for name, each in self.instances
            for servers in zip(*each.backends.values(), strict=False)
        ]
        async for _ in Patience(CHECKED_WITHIN):
            answers = [found for found in await self._in_use() if found is not None]
            healthy = {server for found in answers for server in found}
            last = [(name, each) for name, each, servers in backends if (own := servers & healthy) and own <= stopping]
            if not last and (answers or not await self._expects_answer()):
                return
        name, each = (last or self.instances)[0]
        why = "its other instances fail HAProxy's health checks" if last else f"no HAProxy answers at {front.SOCKET}"
        raise Refused(
            f"{each.primitive} wasn't restarted: {why}",
            where=name,
            means="A restart would be an outage." if last else "The health of the other instances is unknown.",
            todo=f"`journalctl -u {front.UNIT}` shows the reason. Correct it, and repeat the command.",
        )

    async def _expects_answer(self) -> bool:
        """A stopped HAProxy has no clients to interrupt. One from an older Quorate has no socket until its reload."""
        questions = (("systemctl", "is-active", "--quiet", front.UNIT), ("test", "-S", front.SOCKET))
        for name in self.instances[0][1].balancers:
            host = await self.hosts.host(name)
            if not any([(await host.run(*each, check=False)).status for each in questions]):
                return True
        return False

    async def _announce(self) -> None:
        """Only after the servers have begun to fail their checks. The next check would revert it otherwise."""
        files: dict[str, list[str]] = {}
        servers = self._servers
        for name, each in self.instances:
            if each.backends:
                files.setdefault(name, []).append(leaving(each.primitive))
        for name, paths in files.items():
            if (await (await self.hosts.host(name)).run(*AWAIT_FILES, *paths, check=False)).status:
                return
        if servers and all(found is not None and servers.isdisjoint(found) for found in await self._in_use(servers)):
            for name, paths in files.items():
                await (await self.hosts.host(name)).run("truncate", "--no-create", "--size=1", "--", *paths)

    async def _in_use(self, stopping: Collection[str] = ()) -> list[list[str] | None]:
        """The servers of each HAProxy. None for one that doesn't answer."""

        async def ask(name: str) -> list[str] | None:
            request = {"socket": front.SOCKET, "leaving": sorted(stopping)}
            try:
                host = await self.hosts.host(name)
                found: list[str] | None = await host.python(node.program("tasks/balancer"), request)
            except HostError:
                return None
            return found

        return await asyncio.gather(*map(ask, self.instances[0][1].balancers))


def constraints(instances: Sequence[tuple[str, str]], end: str) -> etree._Element:
    """For pairs of a host and a resource, what `crm_resource --ban --lifetime` would write."""
    found = etree.Element("constraints")
    for host, resource in instances:
        name = f"cli-ban-{resource}-on-{host}"
        location = etree.SubElement(found, "rsc_location", id=name, rsc=resource, role="Started")
        rule = etree.SubElement(location, "rule", id=f"{name}-rule", score="-INFINITY")
        etree.SubElement(rule, "expression", id=f"{name}-expr", attribute="#uname", operation="eq", value=host)
        etree.SubElement(rule, "date_expression", id=f"{name}-lifetime", operation="lt", end=end)
    return found
