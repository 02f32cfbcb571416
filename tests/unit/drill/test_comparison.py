"""A drill compares the records with the compute nodes, before and after its fault."""

import asyncio
from types import SimpleNamespace
from unittest import mock

import pytest

from quorate.drill.run import runner
from quorate.errors import HostError
from quorate.progress import Silent
from quorate.reconcile.audit import Audit
from quorate.reconcile.differences import Difference

OLD, NEW = (Difference("leftover-copy", each, "", each) for each in ("old", "new"))
OF_NO_SERVER = Difference("unused-allocation", "lost build", "")


@pytest.mark.parametrize(
    ("after", "problem"),
    [
        (Audit(2, (OLD, OF_NO_SERVER), ("cmp1",), ()), ""),
        (Audit(2, (OLD, NEW), (), ()), "server new differs from its records (leftover-copy); see `quorate audit`"),
        (Audit(2, (), ("cmp2",), ()), "libvirt on cmp2 doesn't answer"),
        (HostError("no database"), "the records can't be compared with the compute nodes: no database"),
    ],
)
def test_only_what_the_fault_has_left_breaks_it(monkeypatch, after, problem):
    monkeypatch.setattr(runner, "look", mock.AsyncMock(side_effect=[after]))
    prepared = SimpleNamespace(drill=mock.Mock(), compared=Audit(2, (OLD,), ("cmp1",), ()))
    assert "".join(asyncio.run(runner._new_differences(prepared, Silent()))) == problem
