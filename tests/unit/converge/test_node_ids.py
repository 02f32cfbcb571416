"""Corosync's node IDs stay the same when the nodes in the cluster file change."""

import dataclasses
import hashlib
from collections.abc import Mapping

import pytest

from quorate.cluster.loading import load
from quorate.converge.plan import steps
from quorate.design import work_out
from quorate.hosts.facts import FileState, HostState
from quorate.node.inspection.host import corosync_nodes
from quorate.steps.host.files import WriteCorosyncConf

from .settled import secret

RUNNING = {"1": "ctl1", "2": "ctl2", "3": "ctl3"}
DEBIAN = {"1": "node1"}
"""The example file of Debian's package."""


def ids(nodes: str, files: Mapping[str, Mapping[str, str]]) -> dict[str, str]:
    """The names by ID that `apply` writes to every host."""
    text = f"cluster: lab\nnodes: [{nodes}]\nservices: {{messaging: }}\n"
    found = [
        step for step in steps(work_out(load(text.encode(), "lab.yaml")), secret) if type(step) is WriteCorosyncConf
    ]
    view = {step.host: HostState(step.host, corosync_nodes=files.get(step.host, {})) for step in found}
    [content] = {step.wanted(view) for step in found}
    for step in found:
        written = {step.path: FileState(hashlib.sha256(content).hexdigest(), 0o644, "root", "root")}
        again = {
            host: dataclasses.replace(state, files=written, corosync_nodes=corosync_nodes(content.decode()))
            for host, state in view.items()
        }
        assert step.differs(again) is None, "the next `apply` changes nothing"
    found_ids = corosync_nodes(content.decode())
    assert list(found_ids) == sorted(found_ids), "the order in the cluster file makes no difference"
    return found_ids


@pytest.mark.parametrize(
    ("nodes", "expected"),
    [
        ("ctl1, ctl2, ctl3", RUNNING),
        ("ctl3, ctl1, ctl2", RUNNING),
        ("ctl2, ctl3, ctl4", {"2": "ctl2", "3": "ctl3", "4": "ctl4"}),
        ("ctl0, ctl1, ctl2, ctl3, ctl4", {"4": "ctl0", **RUNNING, "5": "ctl4"}),
    ],
)
def test_members_keep_their_ids(nodes: str, expected: dict[str, str]) -> None:
    files = {"ctl0": DEBIAN, "ctl4": {"1": "ctl4", "2": "other"}, **dict.fromkeys(RUNNING.values(), RUNNING)}
    assert ids(nodes, files) == expected


def test_a_new_cluster_is_numbered_by_the_cluster_file() -> None:
    assert ids("ctl1, ctl2, ctl3", {}) == RUNNING
    assert ids("ctl1, ctl2, ctl3", dict.fromkeys(RUNNING.values(), DEBIAN)) == RUNNING
