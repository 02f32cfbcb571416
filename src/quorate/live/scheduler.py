"""Predicts the reaction of a running cluster to a failure or a change, with its own scheduler on one of the nodes."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING

from lxml import etree

from quorate.errors import HostError
from quorate.hosts import Host

if TYPE_CHECKING:
    from quorate.proof.scheduler.steps import RecoveryStep

SCRIPT = """\
graph=$(mktemp)
trap 'rm -f "$graph"' EXIT
trap 'exit 1' HUP INT TERM
crm_simulate --simulate "$@" --save-graph "$graph" >/dev/null
cat "$graph"
"""
"""Runs on a copy of the configuration and changes nothing (crm_simulate(8))."""


async def predict_recovery(
    host: Host, *, lost: Collection[str] = (), failed: Collection[str] = ()
) -> tuple[RecoveryStep, ...]:
    """The actions that the cluster would start after a failure.

    Args:
        host: a node that doesn't fail.
        lost: the nodes that fail.
        failed: operations that fail, `RESOURCE_OPERATION_MILLISECONDS@NODE=EXITSTATUS` (0 milliseconds for a start).

    Raises:
        HostError: the node can't be reached, or `crm_simulate` gave no result.
    """
    options = [*(f"--node-fail={node}" for node in lost), *(f"--op-inject={each}" for each in failed)]
    return await _simulate(host, "--live-check", *options)


async def predict_change(host: Host, old: etree._Element, new: etree._Element) -> list[RecoveryStep]:
    """The actions that a new CIB would cause, without those that are due anyway. Raises HostError."""
    before, after = [await _simulate(host, "--xml-pipe", cib=etree.tostring(each)) for each in (old, new)]
    due = set(map(str, before))
    return [step for step in after if str(step) not in due]


async def _simulate(host: Host, *options: str, cib: bytes = b"") -> tuple[RecoveryStep, ...]:
    # Here, because `status` would load most of `proof` for nothing.
    from quorate.proof.scheduler.steps import recovery_steps
    from quorate.proof.scheduler.transition import Unusual

    result = await host.run("sh", "-euc", SCRIPT, "sh", *options, input=cib)
    try:
        return recovery_steps(etree.fromstring(result.stdout.encode()))
    except (etree.XMLSyntaxError, Unusual) as error:
        raise HostError(f"crm_simulate returned no valid result: {error}", where=host.name) from None
