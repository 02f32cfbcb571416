"""What must follow the exchange of databases. Each step is idempotent."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable

from quorate import node
from quorate.converge import databases, identity
from quorate.converge.apply import raise_any, run
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import CommandFailed, Host, Hosts
from quorate.hosts.facts import HostState, Request
from quorate.hosts.inspection import inspect_hosts
from quorate.progress import Say
from quorate.services import hypervisor, memcached, node_programs

TIMEOUT = 3600.0
"""Seconds. OpenStack's tools compare every object."""
FLUSH = f"""
import socket
with socket.create_connection(("127.0.0.1", {memcached.PORT}), 5) as cache:
    cache.sendall(b"flush_all\\r\\n")
    assert cache.recv(4) == b"OK\\r\\n"
"""
NEUTRON = "/etc/neutron/neutron.conf"
HEAL, AUDIT = ("heal_allocations", "--skip-port-allocations"), ("audit", "--delete")
SUCCESSES = (0, 4)
"""Exit statuses of both: 4 means that nothing was missing, or that something was deleted."""


async def flush_caches(hosts: Hosts, design: Design) -> None:
    """Empties memcached on all hosts. A cache that doesn't answer keeps its entries for five minutes at most."""

    async def flush(name: str) -> None:
        await (await hosts.host(name)).run("python3", "-I", "-S", "-c", FLUSH)

    names = [name for name, host in design.hosts.items() if memcached.UNIT in {unit.name for unit in host.units}]
    await asyncio.gather(*map(flush, names), return_exceptions=True)


async def set_passwords(hosts: Hosts, design: Design, secret: Callable[[str], bytes], say: Say) -> None:
    """Gives the accounts in Identity their current passwords and roles, as `apply` would. Makes no other change."""
    host = await _any_of(hosts, design, "identity")
    schema = next(each for each in design.schemas if each.name == databases.IDENTITY)
    steps = (
        identity.bootstrap(host.name, schema, secret),
        identity.register(design.endpoints, design.accounts, (host.name,), secret),
    )
    requests = defaultdict(
        Request, databases.create(design.schemas, design.services["database"].hosts, secret).requests()
    )
    for step in steps:
        requests[host.name] |= step.requests()[host.name]
    answers = await inspect_hosts(hosts, requests)
    raise_any([answers[host.name]])  # others may be off
    view = {name: answer for name, answer in answers.items() if isinstance(answer, HostState)}
    for step in steps:
        if step.differs(view):
            await run(step, hosts, view, say)


async def synchronise_ovn(hosts: Hosts, design: Design) -> None:
    """Makes OVN's database equal to Neutron's."""
    await _as_neutron(hosts, design, "patches/ovn_sync", "--ovn-neutron_sync_mode", "repair")


async def reconnect_chassis(hosts: Hosts, names: Iterable[str], say: Say) -> None:
    """Lets compute nodes accept OVN's database on new controllers. They take its low Raft index for stale data.

    Until then they keep their last flows, so this follows `synchronise_ovn`.
    """
    control = ("ovn-appctl", "--target=ovn-controller")

    async def reconnect(name: str) -> None:
        host = await hosts.host(name)
        if (await host.run(*control, "connection-status")).stdout.strip() != "connected":
            await host.run("systemctl", "try-restart", hypervisor.METADATA, timeout=TIMEOUT)
            await host.run(*control, "sb-cluster-state-reset")
            say(f"{name} connects to OVN again")

    await asyncio.gather(*map(reconnect, names))


async def refresh_addresses(hosts: Hosts, design: Design, servers: Iterable[str]) -> None:
    """Makes Nova's copy of these servers' ports and floating IPs equal to Neutron's."""
    await _as_neutron(hosts, design, "tasks/network_caches", text="\n".join(servers))


async def _as_neutron(hosts: Hosts, design: Design, program: str, *options: str, text: str = "") -> None:
    host = await _any_of(hosts, design, "network")
    under: tuple[str, ...] = ("runuser", "--user", "neutron", "--", "env", f"PYTHONPATH={node_programs.FOLDER}")
    under += ("python3", "-P", "-c", "import sys; _, text, *sys.argv = sys.argv; exec(text)", node.program(program))
    await host.run(program, "--config-file", NEUTRON, *options, input=text, under=under, timeout=TIMEOUT)


async def synchronise_placement(hosts: Hosts, design: Design, *, deletes: bool) -> None:
    """Adds the allocations of Nova's servers that Placement lacks. With `deletes`, removes those of no such server."""
    host = await _any_of(hosts, design, "compute")
    for words in (AUDIT, HEAL) if deletes else (HEAL,):
        command = ("nova-manage", "placement", *words)
        done = await host.run(*command, under=("runuser", "--user", "nova", "--"), check=False, timeout=TIMEOUT)
        if done.status not in SUCCESSES:
            raise CommandFailed(host.name, command, done.status, done.stdout, done.stderr)


async def _any_of(hosts: Hosts, design: Design, service: str) -> Host:
    *others, last = design.services[service].hosts
    for name in others:
        try:
            return await hosts.host(name)
        except HostError:
            continue
    return await hosts.host(last)
