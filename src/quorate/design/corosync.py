"""corosync.conf: the members, their links, and the time until a silent node is noticed.

The timeline after a node falls silent, in ms, with the default of the cluster file's `token`:

    0      the last token passes
    1000   `token` expires: the others begin to form a new ring (`token_coefficient` is 0, for any number of nodes)
    2200   `consensus` expires: they agree on a ring without the node (at least 1.2 times `token`, corosync.conf(5))

So Pacemaker knows after 2.2 s. With Corosync's defaults three nodes need 8 s: 3000 ms, plus 650 for each node beyond
two, times 2.2. Other projects have tried shorter tokens and reverted them: a busy node that stalls for a second isn't
dead.

Corosync has the highest real-time priority and locks its memory, so the load of other processes delays no token. These
are its defaults (`system` in corosync.conf(5)). They could fail in one case: a kernel with CONFIG_RT_GROUP_SCHED gives
no real-time priority to units of systemd. Debian's kernel is built without it, and with another one Corosync moves
itself out of its unit's cgroup (`move_to_root_cgroup: auto`). The default of `token` is 50 times the longest delay on a
busy node (docs/measured.md). So services may all start at once, and only a stall of the whole machine can exceed it.

A silent link is dropped after `knet_ping_timeout`, half of `token`. In the other half the token uses another link, so
the loss of a network doesn't change the membership.

A node keeps its ID for as long as it belongs to the cluster. Corosync can't change the ID of a running member, and a
restarted member with another ID couldn't rejoin. The design numbers the nodes by their place in the cluster file.
`apply` replaces these numbers by those of the running cluster (`keep_ids`).
"""

import itertools
import math
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from datetime import timedelta

from quorate.cluster.model import Cluster, Use

PATH = "/etc/corosync/corosync.conf"
PORT = 5405
"""The port of link 0. Each further link uses the next port (Corosync 3.1.9 with knet)."""
MTU_INTERVAL = 5
"""Seconds between two measurements of the longest possible packet.

The default is 30. A path may drop long packets but deliver short ones, including tokens and pings. It would then block
the whole cluster for a minute.
"""

ENTRY = re.compile(
    r"(?P<before>^    node {\n +name: (?P<name>\S+)\n +nodeid: )\d+(?P<after>\n.*?^    }\n)", re.MULTILINE | re.DOTALL
)
"""A node in the file that `conf` returns."""


def conf(cluster: Cluster) -> str:
    """The file for Corosync 3.1 (corosync.conf(5)). It is the same on every node."""
    token = cluster.token // timedelta(milliseconds=1)
    rings = [network.name for network in cluster.networks_for(Use.RING)]
    interfaces = "".join(_interface(number, token // 2) for number in range(len(rings)))
    nodes = "".join(
        _node(nodeid, name, [str(node.address_on(ring)) for ring in rings])
        for nodeid, (name, node) in enumerate(cluster.nodes.items(), start=1)
    )
    return f"""\
totem {{
    version: 2
    cluster_name: {cluster.name}
    transport: knet
    crypto_cipher: aes256
    crypto_hash: sha256
    token: {token}
    token_coefficient: 0
    consensus: {math.ceil(token * 6 / 5)}
    knet_pmtud_interval: {MTU_INTERVAL}
{interfaces}}}

quorum {{
    provider: corosync_votequorum
}}

nodelist {{
{nodes}}}

logging {{
    to_stderr: no
    to_logfile: no
    to_syslog: yes
}}
"""


def known_ids(files: Mapping[str, Mapping[str, str]]) -> dict[str, int]:
    """The IDs of the running cluster by node name. `files` has the node names by ID in each host's corosync.conf.

    A file without its own host is Debian's example or belongs to another cluster. Where files differ, the IDs in most
    of them apply.
    """
    own = Counter(tuple(sorted(names.items())) for host, names in files.items() if host in names.values())
    found: dict[str, int] = {}
    for names, _ in own.most_common():
        for nodeid, name in names:
            if nodeid.isdecimal() and name not in found and int(nodeid) not in found.values():
                found[name] = int(nodeid)
    return found


def node_ids(names: Iterable[str], known: Mapping[str, int]) -> dict[str, int]:
    """By name, the known ID, or else a number above all known ones."""
    free = itertools.count(max(known.values(), default=0) + 1)
    return {name: known[name] if name in known else next(free) for name in names}


def keep_ids(conf: str, known: Mapping[str, int]) -> str:
    """The design's file with the `node_ids`, in their order."""
    entries = {entry["name"]: entry for entry in ENTRY.finditer(conf)}
    ids = node_ids(entries, known)
    ordered = (
        f"{entries[name]['before']}{ids[name]}{entries[name]['after']}" for name in sorted(ids, key=ids.__getitem__)
    )
    return ENTRY.sub(lambda _: next(ordered), conf)


def _interface(number: int, timeout: int) -> str:
    return f"""\
    interface {{
        linknumber: {number}
        knet_ping_interval: {timeout // 2}
        knet_ping_timeout: {timeout}
    }}
"""


def _node(nodeid: int, name: str, addresses: list[str]) -> str:
    links = "".join(f"        ring{number}_addr: {address}\n" for number, address in enumerate(addresses))
    return f"""\
    node {{
        name: {name}
        nodeid: {nodeid}
{links}    }}
"""
