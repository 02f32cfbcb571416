"""Corosync: nodes need two links, encryption, sensible time-outs and the same node list."""

import ipaddress
from collections import Counter

from quorate.proof.evidence import Corosync, Evidence
from quorate.proof.evidence.corosync import is_address
from quorate.proof.evidence.corosync_combinations import looks_numeric, refused_together
from quorate.proof.lint.hosts import files, same_everywhere, spot
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_corosync, on_hosts

OBSOLETE = {
    "vsftype": "Corosync no longer has it",
    "threads": "Corosync no longer has it",
    "compatibility": "Corosync no longer has it",
    "heartbeat_failures_allowed": "it can declare healthy nodes lost",
}
"""Keys of the section `totem` that Corosync 2 and 3 ignore or warn about, corosync.conf(5)."""
OBSOLETE_IN_3 = {
    "rrp_mode": "knet links replace redundant rings",
    "rrp_problem_count_timeout": "knet links replace redundant rings",
    "rrp_problem_count_threshold": "knet links replace redundant rings",
}
"""Keys that Corosync 2 needs: it doesn't start with two rings and without `rrp_mode`."""
AUTHKEY = "/etc/corosync/authkey"
ENCRYPT = (
    "Create a key with `corosync-keygen` and copy it to all nodes. Then set `crypto_cipher: aes256` and "
    "`crypto_hash: sha256`."
)
CONF = "/etc/corosync/corosync.conf"


def network_of(address: str, evidence: Evidence) -> ipaddress.IPv4Network | ipaddress.IPv6Network | None:
    """The network of an address, from the hosts' interfaces or else assumed as /24 (IPv6: /64). None for a name."""
    try:
        parsed = ipaddress.ip_address(address)
    except ValueError:
        return None
    for host in evidence.hosts.values():
        for text in host.networks or ():
            interface = ipaddress.ip_interface(text)
            if interface.ip == parsed:
                return interface.network
    return ipaddress.ip_network(f"{address}/{24 if parsed.version == 4 else 64}", strict=False)


@on_corosync("single-link", ERROR)
def there_are_two_links(conf: Corosync, _: Evidence) -> Found:
    """Corosync uses two links.

    With one link, a broken switch, a broken cable or a mistake in the network's configuration splits a healthy cluster.
    Healthy nodes are then fenced. A bond doesn't protect against the loss of its switch pair, a loop or a deleted VLAN.

    Fix: Add `ring1_addr` to every node in corosync.conf, on another network with its own switch. Corosync 2 also needs
    `rrp_mode: passive`, and Corosync 3 the transport knet.
    """
    if conf.members and len(conf.links) < 2:
        also = ["`ring1_addr`, on another network with its own switch"]
        if not conf.is_version_2 and any("name" not in node.keys for node in conf.nodes):
            also.append("`name`")
        todo = f"Add to every node in corosync.conf: {' and '.join(also)}."
        if conf.is_version_2:
            todo += " Set `rrp_mode: passive`."
        elif conf.transport != "knet":
            todo += " Set `transport: knet`."
        yield Hit(conf.members[0].spot, "Corosync has only one link", todo)


@on_corosync("corosync-combination-refused", ERROR)
def options_are_compatible(conf: Corosync, _: Evidence) -> Found:
    """Corosync accepts the options in corosync.conf together.

    Corosync doesn't start with these options. A running Corosync continues with the old configuration until its next
    start.

    Fix: Correct the options, then test the file with `corosync -t`.
    """
    for where, what, todo in refused_together(conf):
        yield Hit(where, what, todo)


@on_corosync("links-incomplete", ERROR)
def every_node_has_every_link(conf: Corosync, _: Evidence) -> Found:
    """Every node has an address on every link.

    If a node has no address on a link, that link can't replace another one. Corosync 3 and the transport udpu reject
    such a node list.

    Fix: Add the missing `ringN_addr` to the node list in corosync.conf.
    """
    for member in conf.members:
        if missing := sorted(set(conf.links) - set(member.addresses)):
            yield Hit(member.spot, f"{member.name} has no address on link {', '.join(map(str, missing))}")


@on_corosync("links-one-network", WARNING)
def links_are_on_different_networks(conf: Corosync, evidence: Evidence) -> Found:
    """Corosync's links use different networks.

    Two addresses on one network use the same interface and the same switch. One failure breaks both links.

    Fix: Move the second link to another network with its own switch.
    """
    seen: dict[object, int] = {}
    for link in conf.links:
        networks = {network_of(member.addresses[link], evidence) for member in conf.members if link in member.addresses}
        for network in sorted(networks - {None}, key=str):
            if (other := seen.setdefault(network, link)) != link:
                yield Hit(conf.members[0].spot, f"links {other} and {link} are both on {network}")


@on_corosync("ring-only-on-replication", ERROR)
def the_only_link_is_not_for_replication(conf: Corosync, evidence: Evidence) -> Found:
    """Corosync's only link isn't on DRBD's replication network.

    If replication and membership share one link, one broken cable interrupts both. The cluster may then fence the node
    with the newer data.

    Fix: Add `ring1_addr` to every node in corosync.conf, on another network.
    """
    if len(conf.links) != 1 or not evidence.drbd:
        return
    ring = {network_of(address, evidence) for member in conf.members for address in member.addresses.values()} - {None}
    for resource in evidence.drbd.resources.values():
        addresses = [text.rpartition(":")[0].strip("[]") or text for text in resource.hosts.values()]
        if {network_of(address, evidence) for address in addresses} & ring:
            yield Hit(resource.spot, f"{resource.name} is replicated over Corosync's only link")


@on_corosync("obsolete-setting", WARNING)
def nothing_is_obsolete(conf: Corosync, _: Evidence) -> Found:
    """corosync.conf has no settings that the installed Corosync has dropped.

    Corosync ignores most of these settings, although they look as if they protected the cluster.

    Fix: Delete the setting. corosync.conf(5) of the installed version describes its replacement.
    """
    for key, instead in (OBSOLETE if conf.is_version_2 else OBSOLETE | OBSOLETE_IN_3).items():
        if key in conf.totem.keys:
            yield Hit(conf.at(conf.totem, key), f"`{key}` is obsolete: {instead}")
    for name in ("service", "amf", "aisexec"):
        for section in conf.root.all(name):
            yield Hit(conf.at(section, name), f"the section `{name}` is obsolete: systemd starts Pacemaker")


@on_corosync("old-transport", WARNING)
def the_transport_is_knet(conf: Corosync, _: Evidence) -> Found:
    """Corosync 3 uses the transport knet.

    The transports udp and udpu support only one link and, since Corosync 3, no encryption. They exist for old clusters.
    Multicast also depends on the switches' IGMP snooping, a common reason for lost nodes.

    Fix: If `corosync -v` prints 3 or later, set `transport: knet`, and list the nodes with `nodeid`, `ring0_addr` and
    `ring1_addr`.
    """
    if conf.is_version_2:
        return  # it has no knet
    if conf.transport != "knet":
        yield Hit(conf.at(conf.totem, "transport"), f"the transport is {conf.transport}")
        return
    for interface in conf.totem.all("interface"):
        if "mcastaddr" in interface.keys:
            yield Hit(conf.at(interface, "mcastaddr"), "a multicast address is set")


@on_corosync("unencrypted", ERROR)
def traffic_is_encrypted(conf: Corosync, _: Evidence) -> Found:
    """Corosync encrypts and authenticates its traffic.

    Without encryption, any host that can send packets to Corosync's port can join the cluster. It can then fence nodes
    and, through Pacemaker, run commands as root.

    Fix: Create a key with `corosync-keygen` and copy it to all nodes. Then set `crypto_cipher: aes256` and
    `crypto_hash: sha256`. Corosync 3 only accepts them with the transport knet.
    """
    secauth = conf.totem.get("secauth") or ("on" if conf.is_version_2 else "off")
    default = "aes256" if secauth == "on" or (conf.is_version_2 and secauth != "off") else "none"
    for key in ("crypto_cipher", "crypto_hash"):
        if (conf.totem.get(key) or default).lower() == "none":
            written = key in conf.totem.keys or "secauth" not in conf.totem.keys
            where, what = (key, "none") if written else ("secauth", secauth)
            todo = "Set `transport: knet`. " if not conf.is_version_2 and conf.transport != "knet" else ""
            yield Hit(conf.at(conf.totem, where), f"`{where}` is {what}", todo and todo + ENCRYPT)
            return


@on_corosync("token-short", WARNING)
def the_token_is_not_too_short(conf: Corosync, _: Evidence) -> Found:
    """The token time-out is at least one second.

    High load, a snapshot or a firmware interrupt can stop Corosync for hundreds of milliseconds. With a short time-out
    the cluster then fences healthy nodes. Corosync raised its own default from 1000 ms to 3000 ms for this reason.

    Fix: Set `token: 1000` or more, unless you have measured the jitter on this hardware.
    """
    if conf.token < 1:
        yield Hit(conf.at(conf.totem, "token"), f"the token time-out is {conf.token * 1000:.0f} ms")


@on_corosync("consensus-short", ERROR)
def consensus_follows_the_token(conf: Corosync, _: Evidence) -> Found:
    """`consensus` is at least 1.2 times `token`.

    With a shorter `consensus`, Corosync starts a new membership round before all nodes have detected the loss. Below
    `token`, clusters of three or more nodes can change their membership again and again (corosync.conf(5)).

    Fix: Delete `consensus`. Corosync then calculates it.
    """
    if conf.consensus < 1.2 * conf.token - 0.001 and (len(conf.members) != 2 or conf.consensus < 0.05):
        what = f"`consensus` is {conf.consensus * 1000:.0f} ms, but 1.2 times `token` is {1200 * conf.token:.0f} ms"
        extended = f", as `token` is {1000 * conf.token:.0f} ms with {len(conf.members)} nodes"
        yield Hit(conf.at(conf.totem, "consensus"), what + (extended if len(conf.members) > 2 else ""))


@on_corosync("no-node-list", ERROR)
def members_are_listed(conf: Corosync, _: Evidence) -> Found:
    """corosync.conf lists every node with its addresses and, for the transport knet, its ID.

    Without a complete node list, Corosync doesn't know the number of votes. With knet it doesn't start without a node's
    ID.

    Fix: Add a section `nodelist` with a section `node` for each node. Set its `name`, `nodeid` and `ring0_addr`, each
    on a line of its own.
    """
    if not conf.nodes:
        yield Hit(conf.spot, "corosync.conf has no node list")
    for node in conf.nodes:
        if not any(key.startswith("ring") for key in node.keys):
            yield Hit(conf.at(node, "ring0_addr"), "a node in the node list has no `ring0_addr`")
        if conf.transport == "knet" and not node.get("nodeid"):
            yield Hit(conf.at(node, "nodeid"), "a node in the node list has no `nodeid`")


@on_corosync("node-without-name", WARNING)
def members_have_names(conf: Corosync, _: Evidence) -> Found:
    """Every node in corosync.conf has a name.

    Pacemaker otherwise uses `ring0_addr` if it is a host name, or else the name that `uname -n` prints on the node. If
    the host is renamed, it joins as a new node.

    Fix: Add `name: NAME` to the node in corosync.conf, with the name that `crm_node --list` prints.
    """
    for node in conf.nodes:
        if not node.get("name") and is_address(node.get("ring0_addr") or ""):
            yield Hit(conf.at(node, "name"), f"the node with `ring0_addr: {node.get('ring0_addr')}` has no `name`")


@on_corosync("same-node-twice", ERROR)
def members_are_different(conf: Corosync, _: Evidence) -> Found:
    """No two nodes share a name, an ID or an address.

    Corosync can't distinguish such nodes. They replace each other in the membership, and the cluster fences the wrong
    one.

    Fix: Give each node its own `name`, `nodeid` and `ringN_addr`.
    """
    for what, each in (
        ("name", [member.name for member in conf.members]),
        ("nodeid", [member.nodeid for member in conf.members if member.nodeid]),
        ("address", [address for member in conf.members for address in member.addresses.values()]),
    ):
        for value, count in Counter(each).items():
            if count > 1:
                yield Hit(conf.spot, f"the {what} {value} appears {count} times in the node list")


@on_corosync("ring-address-by-name", WARNING)
def addresses_need_no_resolver(conf: Corosync, _: Evidence) -> Found:
    """corosync.conf lists nodes by IP address.

    Corosync resolves host names when it starts. If the name server is down or its answer is wrong, the node can't join.

    Fix: Write IP addresses into `ringN_addr`.
    """
    for member in conf.members:
        for address in member.addresses.values():
            if not is_address(address) and not looks_numeric(address):
                yield Hit(member.spot, f"{member.name} has the host name `{address[:60]}` instead of an IP address")
                break


@on_corosync("members-differ", ERROR)
def pacemaker_has_the_same_nodes(conf: Corosync, evidence: Evidence) -> Found:
    """Corosync and Pacemaker have the same nodes.

    If only Pacemaker has a node, the node is always missing, and is fenced when the cluster starts. If only
    corosync.conf has it, the node has never joined the cluster.

    Fix: Remove an old node with `crm_node --remove NODE`. Start Pacemaker on a new one.
    """
    pacemaker = evidence.pacemaker
    if not conf.members or pacemaker is None or not pacemaker.members:
        return
    listed = {member.name for member in conf.members}
    for name in pacemaker.members:
        if name not in listed:
            yield Hit(pacemaker.nodes[name].spot, f"{name} is in Pacemaker's configuration, but not in corosync.conf")
    for member in conf.members:
        if member.name not in pacemaker.nodes:
            yield Hit(member.spot, f"{member.name} is in corosync.conf, but not in Pacemaker's configuration")


@on_hosts("authkey-mode", ERROR)
def the_key_is_private(evidence: Evidence) -> Found:
    """Only root can read Corosync's key.

    Anyone with the key can join the cluster, and is then root on every node.

    Fix: Run `chmod 0400 /etc/corosync/authkey; chown root: /etc/corosync/authkey`.
    """
    for host, file in files(evidence, AUTHKEY):
        if isinstance(file, Missing):
            yield file
        elif file.mode & 0o077 or file.owner != "root":
            yield Hit(host, f"{AUTHKEY} has mode {file.mode:04o} and owner {file.owner}")


@on_hosts("authkey-differs", ERROR)
def the_key_is_the_same(evidence: Evidence) -> Found:
    """All nodes have the same Corosync key.

    A node with another key can't communicate with the others. After its next restart it forms a cluster of its own.

    Fix: Copy /etc/corosync/authkey from a running node to the others.
    """
    yield from same_everywhere(evidence, AUTHKEY, evidence.nodes)


@on_hosts("corosync-conf-differs", ERROR)
def the_configuration_is_the_same(evidence: Evidence) -> Found:
    """All nodes have the same corosync.conf.

    A node with a different node list may be unable to join. Other differences stay hidden until a failure.

    Fix: Copy corosync.conf from a running node to the others, then run `corosync-cfgtool -R`.
    """
    yield from same_everywhere(evidence, CONF, evidence.nodes)


@on_hosts("link-down", ERROR)
def all_links_are_up(evidence: Evidence) -> Found:
    """All links between the nodes are up.

    The loss of one link causes no outage, so it often goes unnoticed. The next one then splits the cluster.

    Fix: Run `corosync-cfgtool -n` to see the link. Check its cable, switch port and address.
    """
    for host in evidence.hosts.values():
        if host.links is None:
            yield Missing(f"Corosync's links on {host.name}")
        for peer, ups in (host.links or {}).items():
            for number, up in enumerate(ups):
                if not up:
                    yield Hit(spot(host, "corosync-cfgtool -n"), f"link {number} to {peer} is down")
