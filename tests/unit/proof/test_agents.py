"""The usual stacks of resources have no finding, and each exchange of two neighbours has one."""

import pytest
from lxml import etree

from quorate.proof.evidence import Documents, Text, read
from quorate.proof.scheduler import Scheduler

from .written import DATABASE, checked, codes, written

RESOURCES = {
    "vg": "LVM-activate params vgname=my-vg vg_access_mode=system_id",
    "shared": "LVM-activate params vgname=my-vg vg_access_mode=lvmlockd activation_mode=shared",
    "fs": "Filesystem params device=/dev/mapper/my--vg-data directory=/srv/ fstype=xfs",
    "gfs": "Filesystem params device=/dev/my-vg/data directory=/srv fstype=gfs2",
    "inner": "Filesystem params device=/dev/sdc directory=/srv/db fstype=ext4",
    "sql": "pgsql params pgdata=/srv/db/data",
    "nfs": "nfsserver params nfs_shared_infodir=/srv/info",
    "export": "exportfs params directory=/srv/home",
    "notice": "nfsnotify",
    "target": "iSCSITarget params iqn=iqn.2001-04.example:a",
    "lun": "iSCSILogicalUnit params target_iqn=iqn.2001-04.example:a path=/dev/my-vg/data",
    "vip": "IPaddr2 params ip=192.0.2.9",
    "block": "portblock params action=block",
    "dlm": "ocf:pacemaker:controld",
    "locks": "lvmlockd",
    "booth": "ocf:pacemaker:booth-site",
}
CLONED = "clone everywhere stack\nproperty no-quorum-policy=freeze"


def primitives(names: str) -> str:
    return "".join(f"primitive {name} {RESOURCES[name]}\n" for name in names.split())


def group(names: str) -> str:
    return f"{primitives(names)}group stack {names}\n"


@pytest.mark.parametrize(
    "stack",
    [
        "vg fs inner sql",
        "fs nfs notice",
        "fs export vip notice",
        "target lun vip",
        "vg lun",
        "dlm locks shared gfs",
        "vip booth",
    ],
)
def test_the_order_of_a_stack(stack: str) -> None:
    names, more = stack.split(), CLONED if "dlm" in stack else ""
    assert not codes(written(group(stack) + more))
    for at in range(1, len(names)):
        swapped = " ".join([*names[: at - 1], names[at], names[at - 1], *names[at + 1 :]])
        expected = "address-before-export" if names[at] == "vip" else "dependency-missing"
        assert codes(written(group(swapped) + more)) == {expected}, swapped


@pytest.mark.parametrize("name", ["vg", "fs", "nfs", "booth", "vip"])
def test_resources_for_one_node(name: str) -> None:
    assert codes(written(group(name) + CLONED)) == {"not-clonable"}


@pytest.mark.parametrize(
    "text",
    [
        group("block vip target lun"),
        group("fs export nfs"),
        primitives("vg fs inner") + "order o Mandatory: vg fs inner\ncolocation c inf: vg fs inner",
        DATABASE + "order o Mandatory: dbs:promote vip:start\ncolocation c 2000: vip:Started dbs:Promoted",
    ],
)
def test_other_correct_forms(text: str) -> None:
    assert not codes(written(text))


@pytest.mark.needs("crm_simulate")
def test_a_site_without_the_ticket_is_on_standby() -> None:
    evidence = written(
        group("vip booth") + primitives("fs block") + "order o Mandatory: fs block\nrsc_ticket t web: fs"
    )
    with Scheduler(evidence, ()) as scheduler:
        cib = scheduler.cib()
    cib.find("status/tickets/ticket_state").set("granted", "false")
    found = checked(read(Documents(cib=Text("cib.xml", etree.tounicode(cib)))))
    assert not found.errors
    assert found.notes == ("this site doesn't hold the ticket web, so it is on standby for fs, block",)
