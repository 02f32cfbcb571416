"""Warnings about scheduled backups."""

import dataclasses
import json

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.design.model import Design
from quorate.live import backups, interpret, requests
from quorate.live.state import Backups
from quorate.services.blocks.backup_schedule import RESULT

TEXT = "cluster: small\nnodes: [a, b, c]\nservices: {database: {backup: {to: 'ssh://me@vault/srv'%s}}}\n"
HOUR = 3600.0
NOW = 1_000 * HOUR


def designed(more: str) -> Design:
    return work_out(load((TEXT % more).encode(), "small.yaml"))


def warned(changes: dict[str, Backups] | None = None, **known: Backups) -> list[str]:
    design = designed(", every: 6h")
    state = dataclasses.replace(interpret({}, design), backups=known, changes=changes or {})
    return backups.warnings(design, state, NOW)


def test_only_the_hosts_with_a_schedule_are_asked() -> None:
    assert {name for name, each in requests(designed(", every: 6h")).items() if RESULT in each.texts} == {"a", "b"}
    design = designed("")
    assert not any(each.texts for each in requests(design).values())
    assert backups.warnings(design, interpret({}, design), NOW) == []


@pytest.mark.parametrize("text", ["", "[]", "{", '{"latest": 3}'])
def test_a_damaged_result_is_ignored(text: str) -> None:
    good = json.dumps({"latest": 3, "tried": 4, "problem": "x"})
    assert backups.read({"a": {RESULT: text}, "b": {RESULT: good}, "c": {}}, RESULT) == {"b": Backups(3, 4, "x")}


def test_a_missing_backup() -> None:
    (line,) = warned()
    assert line.startswith("There is no backup of the database yet")


def test_a_backup_is_old_after_two_intervals() -> None:
    assert warned(a=Backups(NOW - 11 * HOUR, NOW - 11 * HOUR, "")) == []
    old = Backups(NOW - 13 * HOUR, NOW, "")
    assert warned(a=old) == ["The latest backup of the database is 13 h old, but should be made every 6 h."]
    assert warned(a=old, b=Backups(NOW - HOUR, NOW - HOUR, "")) == []  # after a failover


def test_only_the_last_failure_counts() -> None:
    failed, good = Backups(NOW - 7 * HOUR, NOW - HOUR, "no space"), Backups(NOW - 2 * HOUR, NOW - 2 * HOUR, "")
    (line,) = warned(a=failed, b=good)
    assert line.startswith("The last backup of the database has failed on a: no space.")
    assert warned(a=failed, b=dataclasses.replace(good, tried=NOW)) == []


def test_changes_that_are_not_copied() -> None:
    made, stuck = Backups(NOW - HOUR, NOW - HOUR, ""), Backups(NOW - 600, NOW - 5, "no space")
    assert warned(a=made) == [], "before `apply` has installed that timer"
    assert warned({"a": Backups(NOW - 50, NOW - 50, "")}, a=made) == []
    (line,) = warned({"a": stuck, "b": Backups(0, NOW - 900, "older")}, a=made)
    assert line.startswith("The changes of the database in the last 10 min aren't copied to the backups.")
    assert "on a: no space." in line
    assert warned({"a": stuck}, a=dataclasses.replace(made, latest=NOW - 60)) == [], "a new backup has them"
    (line,) = warned({"a": dataclasses.replace(stuck, latest=0)}, a=made)  # never successful
    assert "in the last 60 min" in line
