"""Whether the remaining nodes have quorum, by the rules of votequorum(5). crm_simulate doesn't calculate this.

A quorum device has one vote with `ffsplit`, and one vote less than there are nodes with `lms` (corosync-qdevice(8)).
The expected votes include them. With `lms`, a single node therefore keeps quorum while the device is reachable, and all
nodes are needed while it isn't. With `ffsplit`, corosync-qdevice refuses to start without `votes: 1`. Its votes are
then expected but never cast.
"""

from collections.abc import Collection

from quorate.proof.evidence import Corosync, Evidence
from quorate.proof.lint.quorum import is_refused


def is_quorate(evidence: Evidence, lost: Collection[str], *, without_device: bool = False) -> bool:
    """Whether the remaining nodes, all connected to each other, have quorum.

    Args:
        evidence: the cluster.
        lost: the failed nodes.
        without_device: whether the quorum device is down or unreachable.
    """
    conf = evidence.corosync
    nodes = evidence.nodes
    if conf is None or not conf.members:
        left = len([name for name in nodes if name not in lost])
        # Without corosync.conf, assume `two_node: 1` for two nodes.
        return left > 0 and (len(nodes) <= 2 or left > len(nodes) // 2)
    votes = _votes(conf)
    left = sum(count for name, count in votes.items() if name not in lost)
    total = sum(votes.values())
    device = _device_votes(conf)
    if conf.quorum.number("two_node", 0) and len(votes) == 2 and not device:
        return left > 0
    given = 0 if without_device or _runs_on(conf, lost) or is_refused(conf) else device
    if left + given >= (total + device) // 2 + 1 and left > 0:
        return True
    if conf.quorum.number("auto_tie_breaker", 0) and not device and 2 * left == total:
        return _tie_breaker(conf, lost) not in lost
    return False


def _tie_breaker(conf: Corosync, lost: Collection[str]) -> str:
    """The node whose half continues after a tie: by `auto_tie_breaker_node`, by default the one with the lowest ID.

    Of a list, the first node that was up before the failure counts, which is the first one that exists.
    """
    by_id = {int(member.nodeid): member.name for member in conf.members if member.nodeid.isdigit()}
    if not by_id:
        return next(iter(lost), "")
    wanted = (conf.quorum.get("auto_tie_breaker_node") or "lowest").split()
    listed = [by_id[int(each)] for each in wanted if each.isdigit() and int(each) in by_id]
    return listed[0] if listed else by_id[max(by_id) if wanted == ["highest"] else min(by_id)]


def _runs_on(conf: Corosync, lost: Collection[str]) -> bool:
    """Whether the quorum device runs on a lost node."""
    host = conf.device.one("net").get("host")
    members = [member for member in conf.members if member.name in lost]
    return any(host in (member.name, *member.addresses.values()) for member in members)


def _votes(conf: Corosync) -> dict[str, int]:
    counts = [node.number("quorum_votes", 1) for node in conf.nodes] or [1] * len(conf.members)
    return {member.name: count for member, count in zip(conf.members, counts, strict=False)}


def _device_votes(conf: Corosync) -> int:
    return conf.device.number("votes", max(len(conf.members) - 1, 1)) if conf.has_device else 0
