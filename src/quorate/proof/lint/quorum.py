"""Quorum: exactly one partition of a divided cluster may continue."""

from quorate.proof.evidence import Corosync, Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import is_true
from quorate.proof.lint.agent_table import agent_of
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, on_corosync, on_pacemaker, property_spot


def _on(conf: Corosync, key: str, default: int = 0) -> bool:
    return conf.quorum.number(key, default) != 0


def ignores_quorum(pacemaker: Pacemaker) -> bool:
    """Whether a partition without quorum continues to run resources."""
    return (pacemaker.property("no-quorum-policy") or "stop").lower() == "ignore"


def is_refused(conf: Corosync) -> bool:
    """Whether corosync-qdevice refuses the configuration: `ffsplit` needs an explicit `votes: 1`."""
    return conf.has_device and _algorithm(conf) == "ffsplit" and conf.device.get("votes") != "1"


def _algorithm(conf: Corosync) -> str:
    return conf.device.one("net").get("algorithm") or "ffsplit"


@on_pacemaker("quorum-ignored", ERROR)
def quorum_is_required(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A partition without quorum starts no resources.

    With `no-quorum-policy=ignore`, both halves of a divided cluster continue. They fence each other, or without fencing
    both run all services. A node that boots without a connection also fences the others.

    Fix: Set `no-quorum-policy=stop`, or `freeze` for shared file systems. A cluster of two nodes needs `two_node: 1` in
    corosync.conf instead.
    """
    if ignores_quorum(pacemaker) and not (len(pacemaker.members) == 2 and _lacks_votequorum(pacemaker)):
        policy = "freeze" if any(agent_of(each).freezes for each in pacemaker.primitives.values()) else "stop"
        todo = f"Set `no-quorum-policy={policy}`."
        if len(pacemaker.members) == 2:
            todo += " Before that, corosync.conf needs `two_node: 1` or a quorum device."
        yield Hit(property_spot(pacemaker, "no-quorum-policy"), "`no-quorum-policy` is ignore", todo)


def _lacks_votequorum(pacemaker: Pacemaker) -> bool:
    """Whether Pacemaker runs on Corosync 1 or Heartbeat. Only with `ignore` does one of two nodes survive there."""
    return any(each in (pacemaker.property("cluster-infrastructure") or "") for each in ("openais", "heartbeat"))


@on_corosync("no-quorum-provider", ERROR)
def votes_are_counted(conf: Corosync, _: Evidence) -> Found:
    """Corosync has a quorum provider.

    Without a quorum provider, Corosync doesn't count votes. Every partition of a divided cluster then acts as the whole
    cluster.

    Fix: Set `provider: corosync_votequorum` in the section `quorum` of corosync.conf, on a line of its own.
    """
    if conf.quorum.get("provider") != "corosync_votequorum":
        yield Hit(conf.at(conf.quorum, "provider"), "no quorum provider is set")


@on_corosync("two-node-missing", ERROR)
def two_nodes_survive_one(conf: Corosync, _: Evidence) -> Found:
    """A cluster of two nodes survives the loss of one.

    The majority of two votes is two. Without `two_node` or a quorum device, the loss of one node also stops the other.

    Fix: Add a quorum device on a third machine, or at least set `two_node: 1`.
    """
    if conf.size != 2 or conf.has_device:
        return
    if _on(conf, "auto_tie_breaker"):
        yield Hit(
            conf.at(conf.quorum, "auto_tie_breaker"),
            "with `auto_tie_breaker`, the loss of one of the two nodes also stops the other",
            "Add a quorum device on a third machine and delete `auto_tie_breaker`. If the nodes have fence devices, "
            "you can replace `auto_tie_breaker` with `two_node: 1` instead.",
        )
    elif not _on(conf, "two_node"):
        yield Hit(conf.at(conf.quorum, "two_node"), "two nodes without `two_node` and without a quorum device")


@on_corosync("two-node-wrong", ERROR)
def two_node_means_two(conf: Corosync, _: Evidence) -> Found:
    """`two_node` is only set for two nodes without a quorum device.

    `two_node` gives quorum to a single node. With more nodes or a quorum device, two partitions can have quorum at the
    same time.

    Fix: Delete `two_node`.
    """
    if _on(conf, "two_node") and conf.size not in (0, 2):
        yield Hit(conf.at(conf.quorum, "two_node"), f"`two_node` is set, but there are {conf.size} nodes")
    elif _on(conf, "two_node") and conf.has_device:
        yield Hit(conf.at(conf.quorum, "two_node"), "`two_node` is set together with a quorum device")


@on_corosync("no-wait-for-all", ERROR)
def two_nodes_wait_for_each_other(conf: Corosync, _: Evidence) -> Found:
    """A node that boots starts nothing until it has seen all other nodes.

    Without `wait_for_all`, a fenced node boots, can't reach the other one and fences it. That node then does the same,
    again and again.

    Fix: Delete `wait_for_all: 0`, because `two_node` enables it. With `last_man_standing`, set `wait_for_all: 1`.
    """
    for key in ("two_node", "last_man_standing"):
        if _on(conf, key) and not conf.has_device and not _on(conf, "wait_for_all", default=key == "two_node"):
            yield Hit(conf.at(conf.quorum, "wait_for_all"), f"`{key}` is set without `wait_for_all`")


@on_corosync("device-and-tie-breaker", ERROR)
def there_is_one_tie_breaker(conf: Corosync, _: Evidence) -> Found:
    """A quorum device isn't combined with options that change the votes.

    A quorum device is incompatible with `auto_tie_breaker`, `last_man_standing` and `allow_downscale` (votequorum(5)).
    Corosync refuses to start with both. A running Corosync disables the quorum device.

    Fix: Delete `auto_tie_breaker`, `last_man_standing` and `allow_downscale`.
    """
    for key in ("auto_tie_breaker", "last_man_standing", "allow_downscale"):
        if _on(conf, key) and conf.has_device:
            yield Hit(conf.at(conf.quorum, key), f"`{key}` is set together with a quorum device")


@on_corosync("even-votes", WARNING)
def votes_are_odd(conf: Corosync, _: Evidence) -> Found:
    """The number of votes is odd.

    If an even number of nodes splits into equal halves, neither has a majority, and all services stop.

    Fix: Add a quorum device on a separate machine (`algorithm: ffsplit`, `votes: 1`), or set `auto_tie_breaker: 1`.
    """
    if conf.size >= 4 and conf.size % 2 == 0 and not conf.has_device and not _on(conf, "auto_tie_breaker"):
        yield Hit(conf.at(conf.quorum, "device"), f"{conf.size} nodes without a quorum device or `auto_tie_breaker`")


@on_corosync("expected-votes", ERROR)
def votes_match_the_nodes(conf: Corosync, _: Evidence) -> Found:
    """`expected_votes` is the sum of the nodes' votes.

    If `expected_votes` is too large, the nodes may never reach a majority. If it is too small, two partitions can have
    quorum at the same time.

    Fix: Delete `expected_votes`. Corosync then counts the votes in the node list.
    """
    votes = sum(node.number("quorum_votes", 1) for node in conf.nodes)
    expected = conf.quorum.number("expected_votes", votes)
    if votes and expected != votes and not conf.has_device:
        yield Hit(
            conf.at(conf.quorum, "expected_votes"), f"`expected_votes` is {expected}, but the nodes have {votes} votes"
        )


@on_corosync("device-on-member", ERROR)
def the_device_is_not_a_node(conf: Corosync, _: Evidence) -> Found:
    """The quorum device doesn't run on a node of the cluster.

    If the quorum device runs on a node, the loss of that node also takes its vote, just when the cluster needs it.

    Fix: Run `corosync-qnetd` on a separate machine, in a failure domain of its own.
    """
    host = conf.device.one("net").get("host")
    if host and (member := conf.member(host)):
        yield Hit(
            conf.at(conf.device.one("net"), "host"),
            f"the quorum device runs on {member.name}, which is a node of the cluster",
        )


@on_corosync("device-votes", ERROR)
def the_device_has_the_right_votes(conf: Corosync, _: Evidence) -> Found:
    """The quorum device has the number of votes that its algorithm needs.

    `ffsplit` needs one vote, for an even number of nodes. Without `votes: 1`, corosync-qdevice refuses to work, but
    Corosync still expects its votes. The loss of one node can then stop the cluster. `lms` needs one vote less than
    there are nodes, which is Corosync's default. With more votes, the loss of the device alone can stop the cluster.

    Fix: For `ffsplit` set `votes: 1`. For `lms` delete `votes`.
    """
    if not conf.has_device:
        return
    algorithm = _algorithm(conf)
    right = 1 if algorithm in ("ffsplit", "test") else max(conf.size - 1, 1)
    votes = conf.device.number("votes", right)
    if is_refused(conf):
        written = conf.device.get("votes")
        found = f"`votes: {written}`" if written else "no `votes`"
        yield Hit(conf.at(conf.device, "votes"), f"the quorum device has {found}, but `ffsplit` needs `votes: 1`")
    elif votes != right and conf.size:
        yield Hit(
            conf.at(conf.device, "votes"), f"the quorum device has {votes} votes, but `{algorithm}` needs {right}"
        )


@on_pacemaker("no-quorum-now", ERROR)
def the_cluster_has_quorum(pacemaker: Pacemaker, _: Evidence) -> Found:
    """The cluster has quorum.

    This configuration comes from a partition without a majority, which runs no resources.

    Fix: Bring the missing nodes back. `corosync-quorumtool -s` shows the votes that each node sees.
    """
    have = pacemaker.document.get("have-quorum")
    if have is not None and pacemaker.document.find("status/node_state") is not None and not is_true(have):
        yield Hit(pacemaker.spot, "the queried partition has no quorum")
