"""A controller gives up Cinder's volume service, also if Pacemaker fails at first."""

import os

from quorate.node.health import retreat
from quorate.node.health.conditions import DEGRADED, Condition


def test_a_failed_change_is_reported_and_repeated(tmp_path, monkeypatch):
    def follow(*state):
        return retreat.follow({"name": "ctl1", "own_units": []}, [Condition("store", "volumes", "ctl1", *state)])

    mark, tool, calls = tmp_path / "mark", tmp_path / "attrd_updater", tmp_path / "calls"
    monkeypatch.setattr(retreat, "VOLUMES", str(mark))
    monkeypatch.setenv("PATH", str(tmp_path), os.pathsep)
    tool.touch(0o755)
    tool.write_text("#!/bin/sh\necho no connection >&2; exit 102")
    for state in ((DEGRADED, "", True), ()):
        (error,) = follow(*state)
        assert "attrd_updater" in error and "no connection" in error and mark.exists()
    tool.write_text(f'#!/bin/sh\necho "$2" >>{calls}')
    assert follow(DEGRADED, "", True) == follow() == follow() == []
    assert calls.read_text().split() == ["--update=0", "--delete"] and not mark.exists()
