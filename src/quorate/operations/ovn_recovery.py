"""Continues OVN's databases after two of their three servers have lost their data. Raft alone would wait for ever.

The last copy begins a new cluster (`quorate.node.units.ovn_database`), and the other servers join it. That copy may
lack changes that only the two others had. Neutron's database has them all, so OVN is synchronised with it afterwards.
"""

import asyncio
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.live.ovn import ALONE, JOINING, MEMBER, server_hosts, server_status
from quorate.operations import tasks
from quorate.progress import Say
from quorate.services import load_balancer
from quorate.services.network import ovn
from quorate.services.network.after_restore import synchronise_ovn

JOIN_LIMIT = 300.0
CLUSTER_ID = re.compile(r"^Cluster ID: \w+ \((\S+)\)$", re.MULTILINE)
SERVER_ID, OUTGOING = re.compile(r"^Server ID: (\w+)", re.MULTILINE), re.compile(r"->(\w{4})\b")
NOT_LEARNED = "0000"


@dataclass(frozen=True)
class Copies:
    """The servers of both databases."""

    hosts: tuple[str, ...]
    lost: Mapping[ovn.Database, str]
    """The databases without a majority, each with the host of its last copy; empty if there is none."""
    unsynchronised: tuple[str, ...] = ()
    """The hosts on which an earlier recovery was interrupted."""

    def choices(self) -> list[str]:
        """The hosts that can be chosen. Raises Refused if there is nothing to decide."""
        if not self.lost and not self.unsynchronised:
            raise Refused("there is nothing to decide: a majority of OVN's database nodes has the data")
        return sorted({*filter(None, self.lost.values())} or self.unsynchronised or self.hosts)

    def consequences(self, node: str) -> Iterator[str]:
        """What happens with this choice, as lines of text. Raises Refused."""
        if node not in (choices := self.choices()):
            raise Refused(f"{node} has no copy of OVN's data", where="--from", todo=f"Name {' or '.join(choices)}.")
        for database, host in self.lost.items():
            if host:
                yield f"{database.name}: only {host} has a copy. It may lack changes that the lost copies had."
            else:
                yield f"{database.name}: no host has a copy. It starts empty, which interrupts all traffic."
        yield "OVN then gets all networks, ports and routers from Neutron's database, so none is lost."
        yield "Until that is done, those that the copy lacks have no traffic."


def copies(statuses: Mapping[ovn.Database, Mapping[str, str]], unsynchronised: tuple[str, ...] = ()) -> Copies:
    """The copies, from each server's `cluster/status`. Raises Refused for a server with an unknown state. Pure."""
    lost = {}
    for database, by_host in statuses.items():
        having = [host for host, status in by_host.items() if MEMBER in status or ALONE in status]
        for host, status in by_host.items():
            if host not in having and JOINING not in status:
                raise Refused(
                    f"{database.name} doesn't answer, and may have newer data",
                    where=host,
                    todo="Start that host. If it is lost for good, install it again and run `quorate apply`.",
                )
        if 2 * len(having) <= len(by_host):
            lost[database] = "".join(having)
    return Copies(tuple(statuses[ovn.NORTHBOUND]), lost, unsynchronised)


async def examine(hosts: Hosts, design: Design) -> Copies:
    """Asks all servers. Raises Refused."""
    names = server_hosts(design)
    statuses = {each: {name: await server_status(hosts, each, name) for name in names} for each in ovn.DATABASES}
    copies(statuses)  # refuses before the next question fails on a lost host
    marks = [await (await hosts.host(name)).run("test", "-e", ovn.UNSYNCHRONISED, check=False) for name in names]
    return copies(statuses, tuple(name for name, mark in zip(names, marks, strict=True) if not mark.status))


async def keep(hosts: Hosts, design: Design, found: Copies, node: str, say: Say) -> None:
    """Begins the new clusters, waits until all servers have joined, and adds what the copy lacks."""
    await (await hosts.host(node)).put(ovn.UNSYNCHRONISED, b"")
    try:
        async with asyncio.timeout(JOIN_LIMIT):
            for database in ovn.DATABASES:
                first = found.lost.get(database) or node
                if database in found.lost:
                    host = await hosts.host(first)
                    await host.put(database.recovers, b"")
                    await host.run("systemctl", "restart", database.unit, timeout=JOIN_LIMIT)
                    say(f"{database.name} continues on {first}")
                await _until_joined(hosts, database, found.hosts, first)
    except TimeoutError:
        raise HostError(
            f"OVN's database nodes haven't all joined after {JOIN_LIMIT:g} s",
            where=node,
            todo="`quorate status` names those that wait. Afterwards, run the same command again.",
        ) from None
    say("making OVN equal to Neutron's database")
    await tasks.run(synchronise_ovn(), hosts, design, "network", say)
    if load_balancer.NAME in design.services:
        await tasks.run(load_balancer.SYNCHRONISE, hosts, design, load_balancer.NAME, say)
    for name in found.hosts:
        await (await hosts.host(name)).run("rm", "--force", ovn.UNSYNCHRONISED)


async def _until_joined(hosts: Hosts, database: ovn.Database, names: tuple[str, ...], first: str) -> None:
    while True:
        statuses = {name: await server_status(hosts, database, name) for name in names}
        if all(MEMBER in status and "\nLeader: unknown\n" not in status for status in statuses.values()):
            return
        for name in of_old_cluster(statuses, first):
            await (await hosts.host(name)).run("systemctl", "restart", "--no-block", database.unit)
        await asyncio.sleep(1)


def of_old_cluster(statuses: Mapping[str, str], first: str) -> list[str]:
    """The empty servers that have learned the ID of the old cluster, or the old ID of the first server. They refuse
    the new ones until they restart.

    No other server may restart: in the middle of its joining, that would leave the first one without a majority.
    """
    ids = {name: found[1] for name, status in statuses.items() if (found := CLUSTER_ID.search(status))}
    new = SERVER_ID.search(statuses[first])

    def is_stale(name: str) -> bool:
        peers = {*OUTGOING.findall(statuses[name])}
        has_old_server = bool(new and peers and peers.isdisjoint({new[1], NOT_LEARNED}))
        return has_old_server or (name in ids and ids[name] != ids.get(first, ids[name]))

    return [name for name, status in statuses.items() if name != first and JOINING in status and is_stale(name)]
