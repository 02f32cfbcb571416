"""Data is never overwritten: which devices are used, and how an interrupted volume is completed."""

import asyncio
import dataclasses
import itertools
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest

from quorate.converge import obstacles
from quorate.converge.plan import differing
from quorate.hosts.facts import DeviceState, Lvm, Release, UnitState
from quorate.services.parts import Unit
from quorate.steps.host.units import runs_without_pacemaker
from quorate.steps.obstacle import Obstructed
from quorate.steps.pacemaker.cluster import RetryVolume
from quorate.steps.storage import devices, replication, volumes

from .settled import BLANK, CLUSTER, DATA, DESIGN, DONE, GIB, STEPS, Recorder, data_device, lvm, settled, spoilt

NOTHING = Lvm()


def complaints(device: DeviceState | None, group: Lvm | None = NOTHING, **more: Any) -> list[str]:
    """The obstacles if ctl1's data device looks like this."""
    view = spoilt("ctl1", devices={DATA: device}, lvm=group, **more)
    found = obstacles.find(CLUSTER, DESIGN, view)
    assert {each.host for each in found} <= {"ctl1"}
    return [each.what for each in found]


@pytest.mark.parametrize(
    ("device", "complaint"),
    [
        (None, "this device doesn't exist"),
        (DeviceState("/root/file", False), "this isn't a block device"),
        (
            data_device("ctl1", signature={"TYPE": "ext4", "LABEL": "photos"}, holders=()),
            "unknown data",
        ),
        (data_device("ctl1", signature={"TYPE": "xfs"}, holders=()), "xfs"),
        (data_device("ctl1", signature={"TYPE": "drbd"}, holders=()), "drbd"),
        (data_device("ctl1", signature={"TYPE": "LVM2_member", "UUID": "some-one-else"}, holders=()), "LVM2_member"),
        (data_device("ctl2", holders=()), "LVM2_member"),  # the other node's disk
        (data_device("ctl1", signature={}, holders=(), ambiguous=True), "several signatures"),
        (data_device("ctl1", signature={}, holders=(), blank=False), "first or last MiB isn't zero"),
        (data_device("ctl1", signature={}, holders=(), blank=None), "first or last MiB isn't zero"),
        (data_device("ctl1", signature={"PTTYPE": "gpt"}, holders=(), partitions=("sda1",)), "partitioned"),
        (data_device("ctl1", signature={}, holders=("md0",), blank=True), "in use (/dev/sda4): used by md0"),
        (data_device("ctl1", signature={"TYPE": "ext4"}, mounted=("/srv",)), "mounted on /srv"),
        (data_device("ctl1", signature={}, holders=(), blank=True, mounted=("swap",)), "mounted on swap"),
        (data_device("ctl1", signature={}, holders=(), blank=True, read_only=True), "read-only"),
        (data_device("ctl1", signature={}, holders=(), blank=True, bytes=GIB), "too small (/dev/sda4): 1024 MiB"),
    ],
)
def test_a_device_that_may_not_be_used(device: DeviceState | None, complaint: str) -> None:
    [said] = complaints(device)
    assert said.startswith(DATA)
    assert complaint in said


def test_devices_that_may_be_used() -> None:
    assert complaints(BLANK) == []
    assert complaints(BLANK, group=None) == [], "LVM isn't installed yet"
    assert complaints(data_device("ctl1", holders=()), group=None) == [], (
        "the system was reinstalled, and the disk belongs to the cluster"
    )
    assert complaints(data_device("ctl1", holders=())) == [], "pvcreate was done, vgcreate wasn't"


def test_a_volume_group_of_another_cluster() -> None:
    theirs = lvm("ctl1", None, group_tags=frozenset({"quorate.cluster=other"}))
    [said] = complaints(data_device("ctl1"), theirs)
    assert "volume group `quorate` doesn't belong to this cluster (its tags: quorate.cluster=other)" in said


def test_the_volume_group_on_another_device() -> None:
    [said] = complaints(BLANK, lvm("ctl1", DONE))
    assert "is on another device" in said


def test_an_error_of_lvm() -> None:
    assert "LVM returns an error: locked" in complaints(data_device("ctl1"), Lvm(error="locked"))


def test_a_logical_volume_without_the_tag() -> None:
    [said] = complaints(data_device("ctl1"), lvm("ctl1", frozenset()))
    assert "lacks the tag quorate.volume" in said


def test_a_volume_that_is_too_small_is_an_obstacle() -> None:
    [said] = complaints(data_device("ctl1"), lvm("ctl1", DONE, size=GIB // 2))
    assert f"has {GIB // 2} bytes" in said


def test_a_smaller_size_changes_nothing_and_is_reported() -> None:
    view = settled()
    for name in ("ctl1", "ctl2"):
        view[name] = dataclasses.replace(view[name], lvm=lvm(name, DONE, size=4 * GIB))
    [notice] = volumes.notices(DESIGN.volumes, view)
    assert "has 4096 MiB on ctl1 and ctl2, and the cluster file needs" in notice
    assert "never shrinks" in notice


def test_both_disks_replaced_under_a_running_cluster() -> None:
    view = settled()
    for host in ("ctl1", "ctl2"):
        view |= {host: spoilt(host, devices={DATA: BLANK}, lvm=NOTHING)[host]}
    [found] = obstacles.find(CLUSTER, DESIGN, view)
    assert "neither host has an initialised disk for it" in found.what


def test_a_group_is_created_after_a_disk_was_pulled_out(tmp_path: Path) -> None:
    """Device-mapper entries of the old disk's volumes would prevent LVM from using the group's name again."""
    for name in ("control", "quorate-database", "quorate-block--storage", "quorate--old-root", "vg-quorate-root"):
        (tmp_path / name).touch()
    [step] = [each for each in STEPS if isinstance(each, volumes.CreateGroup) and each.host == "ctl1"]
    hosts = Recorder()
    asyncio.run(step.do(hosts, spoilt("ctl1", devices={DATA: BLANK}, lvm=NOTHING), print))  # type: ignore[arg-type]
    ran = [argv for argv, _ in hosts.ran]
    assert [argv[0] for argv in ran] == ["ctl1", "pvcreate", "find", "vgcreate"]
    here = {"/dev/mapper": str(tmp_path), "dmsetup": "rm", "remove": "--"}
    subprocess.run([here.get(word, word) for word in ran[2]], check=True)
    assert {path.name for path in tmp_path.iterdir()} == {"control", "quorate--old-root", "vg-quorate-root"}


def test_a_new_disk_is_retried_after_the_start_without_it_has_failed() -> None:
    """A node that boots with an empty disk starts DRBD at once. That fails while `apply` prepares the disk."""
    [step] = [each for each in STEPS if isinstance(each, RetryVolume) and each.node == "ctl1"]
    hosts = Recorder()
    asyncio.run(step.do(hosts, settled(), print))  # type: ignore[arg-type]
    assert [argv[1] for argv, _ in hosts.ran if argv[0] == "crm_resource"] == ["--wait", "--cleanup"]


def test_a_kernel_without_drbd_and_one_with_another() -> None:
    assert complaints(BLANK, modules={"drbd": False}) == ["its kernel has no DRBD module"]
    assert "DRBD 9.2.9 is loaded" in complaints(BLANK, drbd_version="9.2.9")[0]


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        ({"hostname": "localhost"}, "its host name is 'localhost'"),
        ({"addresses": {"10.20.0.11": False, "10.22.0.11": True}}, "it doesn't have the address 10.20.0.11"),
        ({"free": {"/": 1024**2}}, "too little space on /: 1 MiB are free, 64 MiB are needed"),
        (
            {"free": {"/var": GIB}, "packages": {}},
            "too little space on /var: 1024 MiB are free, 1536 MiB are needed",
        ),
    ],
)
def test_host_requirements(change: dict[str, Any], complaint: str) -> None:
    [found] = obstacles.find(CLUSTER, DESIGN, spoilt("ctl1", **change))
    assert found.host == "ctl1"
    assert complaint in found.what
    assert found.todo


@pytest.mark.parametrize("release", [("debian", "12"), ("debian", "14"), ("debian", ""), ("ubuntu", "24.04"), ("", "")])
def test_another_release_or_distribution(release: tuple[str, str]) -> None:
    found = obstacles.find(CLUSTER, DESIGN, spoilt("ctl3", release=Release(*release, name="Something")))
    assert [(each.host, each.what) for each in found] == [
        ("ctl3", "it runs Something, but all hosts of a cluster need Debian 13")
    ]


def test_a_database_outside_of_pacemaker_is_not_stopped() -> None:
    down = {"pacemaker.service": UnitState("loaded", "enabled", "inactive", False)}
    units = {**settled()["ctl1"].units, **down, "mariadb.service": UnitState("loaded", "enabled", "active", False)}
    [found] = obstacles.find(CLUSTER, DESIGN, spoilt("ctl1", units=units))
    assert "mariadb.service runs outside of Pacemaker" in found.what
    ours = spoilt("ctl1", units=units, pending=frozenset({"new:mariadb.service"}))
    assert obstacles.find(CLUSTER, DESIGN, ours) == [], "only an interrupted installation started it"


def test_systemd_may_run_units_beside_others_without_pacemaker() -> None:
    """Such as the servers of OVN's databases, beside their own central unit."""
    active = spoilt("ctl1", units={"ovn-northd.service": UnitState("loaded", "static", "active", False)})["ctl1"]
    assert runs_without_pacemaker(Unit("ovn-northd.service", enabled=False), active)
    assert not runs_without_pacemaker(Unit("ovn-northd.service", enabled=False, beside="ovn-central.service"), active)


def test_all_obstacles_are_reported_together() -> None:
    view = spoilt("ctl1", hostname="x") | {"ctl2": spoilt("ctl2", devices={DATA: None}, lvm=NOTHING)["ctl2"]}
    message = str(Obstructed(obstacles.find(CLUSTER, DESIGN, view)))
    assert "2 problems must be solved first" in message
    assert re.search(r"ctl1: its host name is .*\n.*-> .*\n.*ctl2: .*this device doesn't exist", message)


# The progress of a side, in the order of the tags
STAGES = [
    None,
    frozenset({volumes.OURS}),
    frozenset({volumes.OURS, volumes.ZEROED}),
    frozenset({volumes.OURS, volumes.ZEROED, volumes.METADATA}),
    DONE,
]


def test_an_interrupted_attempt_leaves_no_active_volume_group(tmp_path: Path) -> None:
    """DRBD can't become secondary while volumes on its device are active."""
    for name in ("quorate-volumes", "quorate--volumes-volumes", "quorate--volumes-a--b", "quorate--volumes--2-root"):
        (tmp_path / name).touch()
    hosts = Recorder()
    volume = dataclasses.replace(DESIGN.volumes[0], group="quorate-volumes")
    asyncio.run(replication.release(hosts, volume))  # type: ignore[arg-type]
    [remove] = [argv for argv, _ in hosts.ran if argv[0] == "find"]
    here = {"/dev/mapper": str(tmp_path), "dmsetup": "rm", "remove": "--"}
    subprocess.run([here.get(word, word) for word in remove], check=True)
    assert {path.name for path in tmp_path.iterdir()} == {"quorate-volumes", "quorate--volumes--2-root"}


REPLACED = frozenset({volumes.OURS, volumes.METADATA, volumes.INITIALISED})


@pytest.mark.parametrize(("one", "other"), list(itertools.product([*STAGES, REPLACED], repeat=2)))
def test_an_interrupted_volume_is_completed_without_losing_data(
    one: frozenset[str] | None, other: frozenset[str] | None
) -> None:
    """Sides with data are never changed, and all others are completed."""
    view = settled()
    for host, tags in (("ctl1", one), ("ctl2", other)):
        view |= {host: spoilt(host, lvm=lvm(host, tags))[host]}
    due = [(each.step.host, each.step.title) for each in differing(STEPS, view)]
    holds_data = {host for host, tags in (("ctl1", one), ("ctl2", other)) if tags and volumes.INITIALISED in tags}

    destructive = ("fill", "create logical", "create DRBD metadata")
    assert not [step for step in due if step[0] in holds_data and step[1].startswith(destructive)]
    assert ((None, "initialise volume database") in due) == (not holds_data)
    for host, tags in (("ctl1", one), ("ctl2", other)):
        zeroed = (host, "fill quorate/database with zeros") in due
        assert zeroed == (not holds_data and (tags is None or volumes.ZEROED not in tags))
        joins = (host, "create DRBD metadata of database") in due
        if holds_data and host not in holds_data:
            assert joins, "it must get the tag of a replica after its metadata"
        if not holds_data:
            assert joins == (tags is None or volumes.METADATA not in tags)


def test_the_tags_are_set_in_this_order() -> None:
    """Each tag depends on the one before."""
    view = settled()
    for host in ("ctl1", "ctl2"):
        view |= {host: spoilt(host, lvm=lvm(host, None), outputs={})[host]}
    view |= {"ctl3": spoilt("ctl3", outputs={})["ctl3"]}
    titles = [each.step.title for each in differing(STEPS, view) if each.step.host in ("ctl1", None)]
    assert titles[:4] == [
        "create logical volume quorate/database",
        "fill quorate/database with zeros",
        "create DRBD metadata of database",
        "initialise volume database",
    ]


def test_the_logical_volume_has_room_for_drbd() -> None:
    """DRBD's internal metadata: a bit per 4 KiB, rounded up to 4 KiB, and 36 KiB (drbdmeta(8), v08)."""
    for size in (GIB, 50 * GIB, 1000 * GIB + 12345):
        [volume] = DESIGN.volumes
        bitmap = -(-size // (4096 * 8 * 4096)) * 4096
        assert volumes.backing_size(dataclasses.replace(volume, size=size)) >= size + bitmap + 36 * 1024


@pytest.mark.parametrize("mebibytes", [600, 700, 1000, 1024, 1500, 5000])
def test_the_size_is_in_whole_extents(mebibytes: int) -> None:
    """LVM refuses partial sectors. It rounds other sizes to whole extents, as it did for existing volumes."""
    [volume] = DESIGN.volumes
    size = mebibytes * 1024**2
    asked, before = volumes.backing_size(dataclasses.replace(volume, size=size)), size + size // 32768 + devices.HEADER
    assert asked % devices.EXTENT == 0
    assert 0 <= asked - before < devices.EXTENT


def test_the_uuid_is_valid_and_unique_for_host_and_cluster() -> None:
    uuids = {devices.physical_uuid(cluster, host) for cluster in ("lab", "atlas") for host in ("ctl1", "ctl2")}
    assert len(uuids) == 4
    assert all(re.fullmatch(r"\w{6}(-\w{4}){5}-\w{6}", uuid) for uuid in uuids)
