"""History: failures that the cluster has recorded, and what they block."""

from collections.abc import Iterator

from quorate.proof.evidence import Evidence, Pacemaker
from quorate.proof.evidence.history import Failure, failures
from quorate.proof.evidence.pacemaker import FOREVER, score, score_text
from quorate.proof.lint.fence_devices import fencing_enabled
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, on_pacemaker


@on_pacemaker("failure-recorded", WARNING)
def no_failure_is_recorded(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No failed action is recorded.

    The cluster has recovered from this failure, but its cause may still exist. The failure counts towards
    `migration-threshold` until it is cleared or expires.

    Fix: Find the cause in the node's log at that time, then run `crm_resource --cleanup --resource NAME --node NODE`.
    """
    for each in failures(pacemaker):
        if not _blocked(pacemaker, each):
            yield Hit(each.spot, _told(each), _cleared(each))


@on_pacemaker("failure-blocks", ERROR)
def no_failure_blocks_a_resource(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No recorded failure keeps a resource from a node.

    Pacemaker doesn't start the resource on this node until the failure is cleared or expires. A failover to the node
    isn't possible. After a failed stop without fencing, the resource isn't started on any node.

    Fix: Find the cause in the node's log at that time, then run `crm_resource --cleanup --resource NAME --node NODE`.
    """
    for each in failures(pacemaker):
        if blocked := _blocked(pacemaker, each):
            yield Hit(each.spot, f"{blocked}: {_told(each)}", _cleared(each))


def blocking(pacemaker: Pacemaker) -> Iterator[tuple[Failure, str, str]]:
    """The recorded failures that keep a resource from a node, each with its description and its fix."""
    for each in failures(pacemaker):
        if _blocked(pacemaker, each):
            yield each, _told(each), _cleared(each)


def _blocked(pacemaker: Pacemaker, failure: Failure) -> str:
    """What a failure blocks. Empty if the resource may still run on the node."""
    if failure.action == "stop" and not fencing_enabled(pacemaker):
        return f"{failure.resource} can't run on any node"
    threshold = score(pacemaker.meta(failure.resource, "migration-threshold"), FOREVER) or FOREVER
    return f"{failure.resource} can't run on {failure.node}" if failure.count >= threshold else ""


def _told(failure: Failure) -> str:
    when = f" at {failure.since:%Y-%m-%d %H:%M} UTC" if failure.since else ""
    what = f"{failure.action} of {failure.resource} on {failure.node} failed{when}: {failure.result}"
    return f"{what}, fail count {score_text(failure.count)}" if failure.count else what


def _cleared(failure: Failure) -> str:
    command = f"crm_resource --cleanup --resource {failure.resource} --node {failure.node}"
    return f"Find the cause in the log of {failure.node} at that time, then run `{command}`."
