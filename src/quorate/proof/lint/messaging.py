"""RabbitMQ: nodes must find each other, and queues must be replicated."""

import re

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.lint.hosts import files, same_everywhere, spot
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, Missing, on_hosts, on_pacemaker

COOKIE = "/var/lib/rabbitmq/.erlang.cookie"
CONF = "/etc/rabbitmq/rabbitmq.conf"
HOSTS = "/etc/hosts"
ERLANG_HOSTS = "/etc/rabbitmq/erl_inetrc"
"""Erlang's own host table (`inet_cfg` of ERTS), which it reads before it asks a name server."""

SAFE_RELEASE = (4, 0, 8)
"""With Ra 2.15.3."""
BEFORE_RABBITMQ_4 = (2, 1, 8)
"""Distributions with an earlier Pacemaker have RabbitMQ 3, which supports mirrored queues."""


def _setting(text: str, name: str) -> str | None:
    found = re.findall(rf"^\s*{re.escape(name)}\s*=\s*(\S+)", text, re.MULTILINE)
    return found[-1] if found else None


def _peers(text: str) -> list[str]:
    return re.findall(r"^\s*cluster_formation\.classic_config\.nodes\.\S+\s*=\s*\S+?@(\S+)", text, re.MULTILINE)


def _brokers(evidence: Evidence) -> list[str]:
    return [host.name for host in evidence.hosts.values() if host.files.get(CONF) or host.files.get(COOKIE)]


@on_hosts("cookie-differs", ERROR)
def brokers_share_a_cookie(evidence: Evidence) -> Found:
    """All RabbitMQ nodes have the same Erlang cookie.

    The other nodes reject a node with a different cookie. After its next restart it runs alone.

    Fix: Copy /var/lib/rabbitmq/.erlang.cookie (mode 0400, owner rabbitmq) to all nodes. Then restart RabbitMQ on one
    node after the other.
    """
    brokers = _brokers(evidence)
    if len(brokers) > 1:
        yield from same_everywhere(evidence, COOKIE, brokers)


@on_hosts("cookie-mode", ERROR)
def the_cookie_is_private(evidence: Evidence) -> Found:
    """Only RabbitMQ can read the Erlang cookie.

    Anyone with the cookie can run any code in the broker. Erlang also refuses to start if other users can read it.

    Fix: Run `chmod 0400 /var/lib/rabbitmq/.erlang.cookie`.
    """
    for where, file in files(evidence, COOKIE, _brokers(evidence)):
        if not isinstance(file, Missing) and file.mode & 0o077:
            yield Hit(where, f"{COOKIE} has mode {file.mode:04o} on {where.source}")


@on_hosts("messaging-partitions", ERROR)
def divided_brokers_pause(evidence: Evidence) -> Found:
    """If the network splits a RabbitMQ cluster, the smaller part pauses.

    With `ignore`, the default, or `autoheal`, both parts accept messages, and those of one part are later discarded. In
    a cluster of two nodes, `pause_minority` stops both, so it needs three.

    Fix: Use three nodes and set `cluster_partition_handling = pause_minority`.
    """
    for where, file in files(evidence, CONF, _brokers(evidence)):
        name = where.source
        if isinstance(file, Missing) or file.text is None:
            yield Missing(f"{CONF} on {name}")
            continue
        size = len(_peers(file.text))
        handling = _setting(file.text, "cluster_partition_handling") or "ignore"
        if size >= 3 and not handling.startswith("pause"):
            yield Hit(where, f"{name} has `cluster_partition_handling = {handling}`, in a cluster of {size} nodes")
        elif size == 2:
            yield Hit(where, f"the RabbitMQ cluster has only two nodes, with `cluster_partition_handling = {handling}`")


@on_hosts("messaging-version", WARNING)
def replicas_of_queues_agree(evidence: Evidence) -> Found:
    """RabbitMQ's release replicates quorum queues without known faults: 4.0.8 or later.

    When the leader of a quorum queue loses power, it can have entries that no other node has. In earlier releases its
    replica may apply these entries after its return, instead of those that were confirmed in the meantime. It then
    accepts no new messages, or loses confirmed ones when it becomes the leader again. `quorate apply` makes this less
    likely, by `quorum_max_append_entries_rpc_batch_size`.

    Fix: Upgrade RabbitMQ to 4.0.8 or later, one node after the other. Debian's package 4.0.5-6+deb13u2 doesn't have the
    corrections of Ra 2.15.2 and 2.15.3. If the changelog of a later package lists them, accept this finding with a
    waiver.
    """
    for name in _brokers(evidence):
        host = evidence.hosts[name]
        conf = host.files.get(CONF)
        version = host.packages.get("rabbitmq-server")
        if version is None:
            yield Missing(f"the version of RabbitMQ on {name}")
        elif conf and len(_peers(conf.text or "")) > 1 and _release(version) < SAFE_RELEASE:
            yield Hit(spot(host, "rabbitmq-server"), f"{name} has RabbitMQ {version}")


def _release(version: str) -> tuple[int, ...]:
    """The upstream release in the version of a Debian or RPM package, such as `1:4.0.5-6+deb13u2`."""
    return tuple(map(int, re.findall(r"\d+", re.split(r"[-+~]", version.rpartition(":")[2])[0])))


@on_hosts("messaging-names", ERROR)
def brokers_find_each_other(evidence: Evidence) -> Found:
    """RabbitMQ nodes find each other without a name server.

    Erlang resolves the names at every connection. If the name server is down, a node that restarts can't join the
    others.

    Fix: Add the names of all nodes to /etc/hosts.
    """
    for broker, file in files(evidence, CONF, _brokers(evidence)):
        name = broker.source
        peers = _peers(file.text or "") if not isinstance(file, Missing) else []
        erlang = evidence.hosts[name].files.get(ERLANG_HOSTS)
        own = set(re.findall(r'"([^"]+)"', (erlang.text or "") if erlang else ""))
        missing = [peer for peer in peers if peer not in own]
        for where, names in files(evidence, HOSTS, [name]) if missing else ():
            if isinstance(names, Missing):
                yield names
                continue
            known = set(re.sub(r"#.*", "", names.text or "").split())
            for peer in missing:
                if peer not in known:
                    yield Hit(where, f"{name} has no address for {peer} in {HOSTS}")


@on_pacemaker("mirrored-queues", ERROR)
def queues_are_quorum_queues(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No policy asks for mirrored queues.

    RabbitMQ 4 doesn't support mirrored queues and ignores the policy. Every classic queue is then on one node only.

    Fix: Use quorum queues (`rabbit_quorum_queue = true` in the OpenStack services), and delete the policy.
    """
    if pacemaker.release and pacemaker.release < BEFORE_RABBITMQ_4:
        return
    for primitive in pacemaker.primitives.values():
        for name in ("set_policy", "policy_file"):
            if (pair := primitive.parameters.get(name)) and "ha-" in pair.value:
                yield Hit(pair.spot, f"{primitive.id} sets the policy `{pair.value[:60]}`")


@on_hosts("messaging-config-differs", WARNING)
def brokers_are_configured_alike(evidence: Evidence) -> Found:
    """All RabbitMQ nodes have the same settings, apart from their own address.

    If a limit or a policy is missing on one node, this shows only when that node is the last one.

    Fix: Copy the configuration from a node with the correct settings.
    """
    seen: dict[str, str] = {}
    for where, file in files(evidence, CONF, _brokers(evidence)):
        name = where.source
        if not isinstance(file, Missing) and file.text is not None:
            # What is a node's own: its addresses, its certificate, its name.
            plain = re.sub(r"\b\d+\.\d+\.\d+\.\d+\b|[\w./-]*\.(pem|key|crt)\b|^\s*nodename.*$", "", file.text)
            first = seen.setdefault(plain, name)
            if len(seen) > 1 and first == name:
                yield Hit(where, f"{CONF} differs between {next(iter(seen.values()))} and {name}")
