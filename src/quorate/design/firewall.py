"""The firewall: a table in nftables that closes the cluster's ports to other hosts, and some to other users of a node.

The rules are generated from the listeners of the services, and match only the cluster's own addresses and ports. The
default policy is to accept, and other tables still apply: a packet must pass all of them (nft(8), "Chains"). Packets to
closed ports are dropped without an answer, so a port scan finds nothing.

There is no connection tracking. It would cost memory on nodes that forward all client requests, and a reload would lose
its state. It isn't needed, because the cluster's ports are below those of outgoing connections on Linux (32768 to
60999). So no answer to a node's own request has a closed port as its destination. QEMU's ports for migrations are
the exception, so only the first packet of a connection to them is dropped.

`firewall: strict` adds the brokers and the ports of servers (`server_ports`). Without it, compute nodes get a firewall
without rules, which replaces an earlier one.

A user of a node can take the port of a service that is down. Clients that verify nothing would send passwords there. So
each node drops the answers of other users' programs to new connections (`Listener.is_trusted`). Only the first packet
of either side surely has the user of its socket: a connection that isn't accepted yet has none. A SYN cookie has none
either, so these ports work without SYN cookies.
"""

from collections.abc import Iterable, Iterator, Mapping
from ipaddress import IPv4Address, IPv4Network, collapse_addresses
from itertools import chain, groupby

from quorate.cluster.model import Cluster
from quorate.design import server_ports
from quorate.design.server_ports import ANY_ADDRESS
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File, Listener, Part, Reach, Unit

UNIT = "quorate-firewall.service"
PROGRAM = "/usr/lib/quorate/firewall"
RULES = "/etc/quorate/firewall.nft"
FILTERS = "/etc/quorate/firewall.tc"
BLOCK = 47
"""The number of the block of filters, as in `quorate.node.units.firewall`."""
OUTGOING = 32768
"""The first port of outgoing connections."""
SHORTEST_RANGE = 10
"""Fewer consecutive ports are listed one by one."""


def firewall(cluster: Cluster, listeners: Mapping[str, tuple[Listener, ...]]) -> Part:
    """The rules for each host, and the unit that loads them at boot."""
    is_strict = cluster.has_strict_firewall
    files: dict[str, tuple[File, ...]] = {}
    for host in cluster.nodes:
        own = listeners.get(host, ())
        of_servers = server_ports.of_servers(own) if is_strict and host in cluster.compute_nodes else ()
        files[host] = _files(cluster, (*own, *of_servers), chain(*listeners.values()))
    if dedicated := cluster.dedicated_nodes:
        known = (each for host in dedicated for each in listeners.get(host, ()))
        files |= dict.fromkeys(dedicated, _files(cluster, server_ports.of_dedicated_nodes(known) if is_strict else ()))
    return Part(
        packages=dict.fromkeys(files if is_strict else cluster.nodes, ("nftables", "iproute2")),
        files=files,
        units=dict.fromkeys(files, (Unit(UNIT, enabled=True),)),
    )


def hints(cluster: Cluster) -> Iterator[str]:
    """A warning for a site that hasn't chosen its firewall."""
    if cluster.firewall is None and cluster.services.messaging:
        what = "The brokers and the compute nodes" if cluster.compute_nodes else "The brokers"
        yield (
            f"{what} accept connections from any host. Write `firewall: strict` in the cluster file to admit only the "
            "cloud's hosts, or `firewall: basic` to keep it so. See docs/ports.md."
        )


def _files(cluster: Cluster, listeners: tuple[Listener, ...], everywhere: Iterable[Listener] = ()) -> tuple[File, ...]:
    return (
        launcher(PROGRAM, "units/firewall", restarts=(UNIT,)),
        File(RULES, (rules(cluster, listeners, everywhere),), restarts=(UNIT,)),
        File(FILTERS, (filters(cluster, listeners),), restarts=(UNIT,)),
        File(f"/etc/systemd/system/{UNIT}", (UNIT_FILE,), restarts=(UNIT,)),
        File("/etc/systemd/system/nftables.service.d/quorate.conf", (NFTABLES_DROP_IN,)),
    )


def rules(cluster: Cluster, listeners: Iterable[Listener], everywhere: Iterable[Listener] = ()) -> str:
    """One host's table for `nft -f`, which replaces an older one in one step (nft(8), "Atomicity").

    `everywhere` are the listeners of all hosts. The rules name system users as variables, whose values are set by
    `quorate.node.units.firewall`: nft accepts no file with an unknown user.
    """
    listeners = tuple(listeners)
    lines = "".join(f"        {line}\n" for closed in _closed_ports(cluster, listeners) for line in _rules(closed))
    return f"""\
# Closes the cluster's own ports to everybody else, and touches nothing besides.
table inet quorate
delete table inet quorate

table inet quorate {{
    chain input {{
        type filter hook input priority filter; policy accept;
        iif lo accept
{lines}    }}
{_output(listeners, everywhere)}}}
"""


def _output(listeners: Iterable[Listener], everywhere: Iterable[Listener]) -> str:
    """The chains for new connections from and to programs of other users."""
    return f"""
    chain output {{
        type filter hook output priority filter; policy accept;
        tcp flags & (syn | ack) == syn jump requests
        tcp flags & (syn | ack) == (syn | ack) jump answers
    }}
    chain requests {{
{_only_from("ip daddr . tcp dport", {each: each.local_clients for each in everywhere if each.local_clients})}    }}
    chain answers {{
{_only_from("ip saddr . tcp sport", {each: (each.user,) for each in listeners if each.is_trusted})}    }}
"""


def _only_from(socket: str, listeners: Mapping[Listener, tuple[str, ...]]) -> str:
    """Rules that drop packets unless they are from programs of root or the listener's users."""
    sockets: dict[str, set[str]] = {}
    for listener, users in listeners.items():
        owners = ", ".join(["0", *(f"${user}" for user in users)])
        sockets.setdefault(owners, set()).add(f"{listener.address} . {listener.port}")
    lines = []
    for owners, places in sorted(sockets.items()):
        which = f"{socket} {{ {', '.join(sorted(places))} }}"
        lines += [f"{which} meta skuid {{ {owners} }} accept", f"{which} counter drop"]
    return "".join(f"        {line}\n" for line in lines)


def filters(cluster: Cluster, listeners: Iterable[Listener]) -> str:
    """The same rules for `tc -batch`, for kernels without nf_tables for IP (`quorate.node.units.firewall`,
    tc-flower(8)).
    """
    return "".join(f"{line}\n" for closed in _closed_ports(cluster, listeners) for line in _filters(closed))


ClosedPorts = tuple[str, str, tuple[str, ...], bool, tuple[str, ...]]
"""Protocol, address, the sources that may connect, whether outgoing connections use the ports, and the ports."""


def _closed_ports(cluster: Cluster, listeners: Iterable[Listener]) -> list[ClosedPorts]:
    closed: dict[tuple[str, str, tuple[str, ...], bool], set[int]] = {}
    known: dict[tuple[Reach, str], tuple[str, ...]] = {}
    brokers = cluster.services.messaging
    for each in listeners:
        if each.reach is Reach.CLIENTS or IPv4Address(each.address).is_loopback:
            continue
        if (each.reach, each.address) not in known:
            known[each.reach, each.address] = tuple(_allowed(each, cluster))
        allowed = known[each.reach, each.address]
        if brokers and brokers.clients and each.port == brokers.port:
            allowed = _merged([*map(IPv4Network, allowed), *brokers.clients])
        is_shared = each.protocol == "tcp" and each.port >= OUTGOING
        closed.setdefault((each.protocol, each.address, allowed, is_shared), set()).add(each.port)
    return [(*key, tuple(_ranges(ports))) for key, ports in sorted(closed.items())]


def _merged(networks: Iterable[IPv4Network]) -> tuple[str, ...]:
    return tuple(str(each).removesuffix("/32") for each in collapse_addresses(networks))


def _ranges(ports: Iterable[int]) -> Iterator[str]:
    for _, numbered in groupby(enumerate(sorted(ports)), lambda each: each[1] - each[0]):
        run = [str(port) for _, port in numbered]
        yield from run if len(run) < SHORTEST_RANGE else [f"{run[0]}-{run[-1]}"]


def _filters(closed: ClosedPorts) -> Iterator[str]:
    protocol, address, allowed, is_shared, ports = closed
    to = "" if address == ANY_ADDRESS else f" dst_ip {address}"
    for port in ports:
        which = f"ip_proto {protocol}{to} dst_port {port}" + (" tcp_flags 0x2/0x12" if is_shared else "")
        for source in allowed:
            yield f"filter add block {BLOCK} protocol ip pref 10 flower {which} src_ip {source} action pass"
        yield f"filter add block {BLOCK} protocol ip pref 20 flower {which} action drop"
        if not to:
            yield f"filter add block {BLOCK} protocol ipv6 pref 30 flower {which} action drop"


def _rules(closed: ClosedPorts) -> Iterator[str]:
    protocol, address, allowed, is_shared, ports = closed
    to = "" if address == ANY_ADDRESS else f"ip daddr {address} "
    sources = f"ip saddr != {{ {', '.join(allowed)} }} " if allowed else ""
    which = f"{protocol} dport {{ {', '.join(ports)} }}" + (" tcp flags & (syn | ack) == syn" if is_shared else "")
    yield f"{to}{sources}{which} counter drop"
    if not to and allowed:
        # The rule above matches IPv4 only, but the socket may accept IPv6. The nodes don't use that between them.
        yield f"meta nfproto ipv6 {which} counter drop"


def _allowed(listener: Listener, cluster: Cluster) -> Iterator[str]:
    """The sources that may connect, as addresses or networks."""
    if listener.reach is Reach.CLOUD and cluster.compute_nodes:
        # All their addresses: one without a link to the listener's network connects through a router.
        hosts = cluster.all_hosts.values()
        yield from _merged(IPv4Network(int(link.address.ip)) for host in hosts for link in host.links.values())
        return
    for network in cluster.networks.values():
        if listener.address != ANY_ADDRESS and IPv4Address(listener.address) not in network.cidr:
            continue
        match listener.reach:
            case Reach.CLUSTER:
                linked = (each for each in cluster.nodes.values() if network.name in each.links)
                yield from (str(each.address_on(network.name)) for each in linked)
            case Reach.NETWORK | Reach.CLOUD:
                yield from map(str, (network.cidr, *network.subnets))


UNIT_FILE = f"""\
[Unit]
Description=Closes the ports of Quorate's cluster to other hosts
Documentation=man:nft(8)
DefaultDependencies=no
# Before any address is there.
Wants=network-pre.target
Before=network-pre.target shutdown.target
After=nftables.service
Conflicts=shutdown.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart={PROGRAM}
ExecReload={PROGRAM}
# Nothing at its stop: a restart would leave the ports open for a moment. To open them: nft delete table inet quorate

[Install]
WantedBy=sysinit.target
"""

NFTABLES_DROP_IN = f"""\
# Debian's own firewall begins and ends with `flush ruleset`, which takes all tables: ours is put back at once.
[Service]
ExecStartPost={PROGRAM}
ExecReload={PROGRAM}
ExecStopPost={PROGRAM}
"""
