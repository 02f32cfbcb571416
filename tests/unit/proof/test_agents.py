"""The usual stacks of resources have no finding, and each exchange of two neighbours has one."""

import pytest
from lxml import etree

from quorate.cli.checking.check_output import consequence
from quorate.proof import services
from quorate.proof.check import failure_of, what_if
from quorate.proof.evidence import Documents, Text, read
from quorate.proof.lint.run import lint
from quorate.proof.lint.software import units_of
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
    "patient": "exportfs params directory=/srv options=rw,mountpoint",
    "site": "apache",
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


@pytest.mark.parametrize("kind", ["systemd", "service", "lsb"])
def test_a_daemon_is_known_under_each_class(kind: str) -> None:
    locks = f"primitive dlm {kind}:dlm\nprimitive locks {kind}:lvm2-lvmlockd\n{primitives('shared gfs')}"
    assert not codes(written(f"{locks}group stack dlm locks shared gfs\n{CLONED}"))
    assert codes(written(f"{locks}group stack locks dlm shared gfs\nclone c stack")) == {
        "dependency-missing",
        "dlm-without-freeze",
    }
    database = f"primitive sql {kind}:mysqld\nprimitive data systemd:var-lib-mysql.mount\n"
    assert not codes(written(database + "group g data sql"))
    evidence = written(database + "group g sql data")
    assert codes(evidence) == {"dependency-missing"}
    assert units_of(evidence.pacemaker.primitives["sql"]) == ("mysqld.service",)


def test_an_address_of_ipv6_is_an_address() -> None:
    both = "primitive a IPv6addr params ipv6addr=2001:db8::9\nprimitive b IPaddr2 params ip=2001:db8::9"
    assert codes(written(both)) == {"address-twice"}


SITE = primitives("vip site")
APART = "order-without-colocation"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (SITE + "order o Mandatory: vip site", APART),
        (SITE + "order o Optional: site vip", APART),
        (SITE + "primitive arp SendArp\ngroup front vip arp\norder o Mandatory: front site", APART),
        (SITE + "clone sites site meta clone-max=2\norder o Mandatory: vip sites", APART),
        (SITE + "clone sites site\nlocation l sites -inf: n3\norder o Mandatory: vip sites", APART),
        (DATABASE + "order o Mandatory: vip:start dbs:promote", APART),
        (
            SITE + "primitive ping ocf:pacemaker:ping\nclone pings ping\ncolocation a inf: vip pings\n"
            "colocation b inf: site pings\norder o Mandatory: vip site",
            APART,
        ),
        (SITE, "server-without-address"),
        (SITE.replace("apache", "systemd:httpd"), "server-without-address"),
        (SITE + "clone sites site\norder o Mandatory: vip sites", ""),
        (SITE + "order o Mandatory: vip site\ncolocation c inf: vip site", ""),
        (SITE + "order o Mandatory: vip site\ncolocation c -inf: site vip", ""),
        (SITE + "primitive proxy systemd:haproxy\ngroup g vip proxy\norder o Mandatory: vip site", ""),
        (group("fs export vip") + "primitive user Dummy\nclone users user\norder o Mandatory: stack users", ""),
    ],
)
def test_an_address_and_its_server(text: str, expected: str) -> None:
    assert codes(written(text)) == {*expected.split()}


EXPORTS_FIRST = "clone exports patient\ncolocation c inf: stack exports\norder o Mandatory: exports stack\n"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (group("fs vip") + primitives("patient") + EXPORTS_FIRST, ""),
        (group("fs vip") + primitives("patient").replace("mountpoint", "mp=/srv/") + EXPORTS_FIRST, ""),
        (group("patient fs vip"), ""),
        (group("vip fs") + primitives("patient") + EXPORTS_FIRST, "address-before-export"),
        (group("patient vip") + primitives("fs"), "dependency-missing"),
        (group("patient fs vip").replace("/srv options", "/srv/home options"), "dependency-missing"),
    ],
)
def test_an_export_that_waits_for_its_mount(text: str, expected: str) -> None:
    assert codes(written(text)) == {*expected.split()}


@pytest.mark.parametrize("more", ["", "order o Mandatory: export stack", "clone c export\norder o Mandatory: c stack"])
def test_an_export_belongs_between_its_mount_and_the_address(more: str) -> None:
    found = lint(written(group("fs vip") + primitives("export") + more)).findings
    (fix,) = [each.todo for each in found if each.code == "dependency-missing"]
    assert "into the group stack, directly after fs" in fix


GFS2 = group("dlm gfs") + CLONED + "\nprimitive app Dummy\nclone apps app\norder o Mandatory: everywhere apps\n"
GALERA = "primitive sql galera\nclone sqls sql meta promotable=true promoted-max=3\n"
FROZEN = GFS2 + GALERA + "primitive other Dummy\nclone others other\n"


@pytest.mark.needs("crm_simulate")
@pytest.mark.parametrize(
    ("text", "lost", "down"),
    [
        (FROZEN, "n1", ""),
        (FROZEN, "n1 n2", "everywhere apps sqls"),
        (FROZEN.replace("gfs2", "gfs2 options=lockproto=lock_nolock"), "n1 n2", "sqls"),
        (FROZEN + "primitive pdu stonith:fence_apc params pcmk_host_list=n2", "n1", "everywhere apps"),
    ],
)
def test_locks_need_quorum_and_fencing(text: str, lost: str, down: str) -> None:
    evidence = written(text)
    found = what_if(evidence, services.of_cluster(evidence.pacemaker), failure_of(evidence, lost.split()))
    assert {name for name, effect in found.effects.items() if str(effect) == "down"} == {*down.split()}
    assert "All services stop" not in consequence(found, evidence)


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
