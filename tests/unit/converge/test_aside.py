"""Data that left the cluster file is named, and deleted only when nothing needs it."""

import asyncio
import dataclasses

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.hosts.facts import DrbdState, GaleraState, HostState, LogicalVolume, SqlState
from quorate.steps.removal import aside
from quorate.steps.removal.aside import Aside
from quorate.steps.storage import volumes

from .settled import DESIGN, DONE, GIB, Recorder, lvm, settled

CURRENT = DrbdState("Connected", "Secondary", "Primary", "UpToDate", "UpToDate", None, 0)
COPYING = dataclasses.replace(CURRENT, disk="Inconsistent", connection="SyncTarget")


def with_volume(name: str, tags: frozenset[str]) -> dict[str, HostState]:
    """The settled cluster, with one more logical volume on ctl3."""
    view, found = settled(), lvm("ctl3", None)
    group = dataclasses.replace(found.groups["quorate"], volumes={name: LogicalVolume(2 * GIB, tags, True)})
    return {
        **view,
        "ctl3": dataclasses.replace(view["ctl3"], lvm=dataclasses.replace(found, groups={"quorate": group})),
    }


def test_nothing_in_the_cluster_file_is_set_aside() -> None:
    view = settled()
    used = SqlState(aside=frozenset(schema.name for schema in DESIGN.schemas))
    view["ctl1"] = dataclasses.replace(view["ctl1"], sql=used)
    assert aside.find(DESIGN, view) == []


def test_volumes_and_databases_that_left() -> None:
    view = with_volume("image", DONE)
    view["ctl1"] = dataclasses.replace(view["ctl1"], sql=SqlState(aside=frozenset({"glance"})))
    found = aside.find(DESIGN, view)
    assert [str(each) for each in found] == ["database glance", "volume image on ctl3, 2.0 GiB"]
    assert aside.find(DESIGN, with_volume("theirs", frozenset({"other"}))) == [], "not created by Quorate"


@pytest.mark.parametrize(("side", "needed"), [(CURRENT, False), (COPYING, True), (None, True)])
def test_an_old_copy_is_needed_until_both_others_are_current(side: DrbdState | None, needed: bool) -> None:
    view = with_volume("database", DONE | {volumes.REPLACED})
    for host in DESIGN.volumes[0].hosts:
        view[host] = dataclasses.replace(view[host], drbd={0: side} if side else {})
    [found] = aside.find(DESIGN, view)
    assert bool(found.needed) is needed


def test_the_volume_of_a_moved_database_is_needed_until_all_servers_have_the_data() -> None:
    text = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera}}\n"
    design, view = work_out(load(text.encode(), "lab.yaml")), with_volume("database", DONE)
    for host, is_healthy in (("ctl1", True), ("ctl2", True), ("ctl3", False)):
        state = GaleraState(is_healthy, "Synced" if is_healthy else "Joining")
        view[host] = dataclasses.replace(view[host], galera=state)
    assert {each.needed for each in aside.find(design, view)} == {"MariaDB on ctl3 doesn't have all data"}
    view["ctl3"] = dataclasses.replace(view["ctl3"], galera=GaleraState(True, "Synced"))
    assert {each.needed for each in aside.find(design, view)} == {""}


def test_deleting() -> None:
    hosts = Recorder()
    found = [Aside("glance"), Aside("image", "ctl3", GIB)]
    asyncio.run(aside.delete(hosts, DESIGN, found, lambda _: None))  # type: ignore[arg-type]
    commands = [(" ".join(argv), text) for argv, text in hosts.ran]
    assert "DROP DATABASE IF EXISTS `glance`;\n" in [text for _, text in commands]
    assert commands[-1][0].endswith("lvremove --yes quorate/image")
