"""nova-compute's record through the loss of its database. `test_ceph_restore` has the same with the real Nova."""

import signal
import sys
from types import SimpleNamespace

import pytest

from quorate.node.patches import compute_record


def record(number=3, created="monday"):
    return SimpleNamespace(uuid="own", id=number, created_at=created)


@pytest.mark.parametrize(
    ("remembered", "stored", "expected"),
    [
        ({}, [], ["reports"]),
        ({"cmp1": record()}, [record()], ["reports"]),
        ({"cmp1": record()}, [], ["skips"]),
        ({"cmp1": record()}, [record(number=1)], [signal.SIGTERM, "skips"]),
        ({"cmp1": record()}, [record(created="sunday")], [signal.SIGTERM, "skips"]),
    ],
)
def test_it_reports_only_to_the_record_that_it_knows(monkeypatch, remembered, stored, expected):
    events = []

    class Tracker:
        compute_nodes = remembered

        def clean_compute_node_cache(self, _records):
            events.append("reports")

    monkeypatch.setitem(sys.modules, "nova.compute.resource_tracker", SimpleNamespace(ResourceTracker=Tracker))
    monkeypatch.setattr(compute_record.os, "kill", lambda _, number: events.append(number))
    compute_record.install()
    try:
        Tracker().clean_compute_node_cache(stored)
    except LookupError:
        events.append("skips")
    assert events == expected
