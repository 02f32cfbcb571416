"""What a restore lists for an operator, and what it corrects by itself."""

from dataclasses import replace
from pathlib import Path

import pytest

from quorate.errors import InputError
from quorate.node.inspection import domains
from quorate.reconcile import corrections, differences, pending
from quorate.reconcile.reality import Domain, Reality
from quorate.reconcile.records import TABLES, VOLUMES, Records, Server, Volume
from quorate.services.compute.after_restore import SERVERS

WEB = Domain("s1", "web", "cmp1", 26, True, {"v1": "vdb"}, ["p1"])
ACTIVE = Server("web", "active", "cmp1")
AGREEING = Records({"s1": ACTIVE}, frozenset({("s1", "v1")}), {"v1": Volume("data", "in-use")}, ports={"p1": "s1"})
XML = """\
<domain type='qemu' id='3'><name>instance-0000001a</name><uuid>s1</uuid>
<metadata><nova:instance xmlns:nova="http://openstack.org/xmlns/libvirt/nova/1.1">
<nova:name>web</nova:name><nova:ports><nova:port uuid="p1"/></nova:ports></nova:instance></metadata>
<devices>
<disk><backingStore type='file'><source file='/base'/></backingStore><target dev='vda'/></disk>
<disk><backingStore/><target dev='vdb'/><serial>v1</serial></disk>
</devices></domain>"""


def real(*found: Domain, silent: tuple[str, ...] = ()) -> Reality:
    return Reality({each.id: each for each in found}, frozenset({"cmp1", "cmp2"}) - {*silent}, silent)


def test_a_domain_of_libvirt_is_read() -> None:
    assert Domain(host="cmp1", **domains.describe(XML)) == replace(WEB, layered=["vda"])
    assert not domains.describe(XML.replace(" id='3'", ""))["is_running"]
    assert domains.describe(XML.replace("instance-0000001a", "own")) is None


@pytest.mark.parametrize(
    ("disk", "is_local"),
    [
        ("<disk type='file' device='disk'/>", True),
        ("<disk type='block' device='disk'/>", True),
        ("<disk type='network' device='disk'/>", False),
        ("<disk type='block' device='disk'><serial>v1</serial></disk>", False),
        ("<disk type='file' device='cdrom'/>", False),
    ],
)
def test_a_local_disk_is_recognised(disk: str, is_local: bool) -> None:
    assert domains.has_local_disk(XML.replace("</devices>", f"{disk}</devices>")) == is_local


@pytest.mark.parametrize(
    ("records", "reality", "kinds"),
    [
        (AGREEING, real(WEB), []),
        (Records(), real(WEB), ["newer-server"]),
        (AGREEING, real(), ["deleted-server"]),
        (AGREEING, real(silent=("cmp1",)), []),
        (Records({"s1": Server("web", "shelved_offloaded", None)}), real(), []),
        (replace(AGREEING, servers={"s1": ACTIVE._replace(host=None)}), real(WEB), ["moved-server"]),
        (replace(AGREEING, servers={"s1": ACTIVE._replace(task="rebooting")}), real(WEB), ["busy-server"]),
        (AGREEING, real(replace(WEB, volumes={"v2": "vdb"})), ["newer-attachment", "deleted-attachment"]),
        (replace(AGREEING, volumes={}), real(WEB), ["unknown-volume"]),
        (AGREEING, real(replace(WEB, ports=["p2"])), ["newer-port", "deleted-port"]),
    ],
)
def test_each_difference_has_a_command(records: Records, reality: Reality, kinds: list[str]) -> None:
    found = list(differences.of_servers(records, reality))
    assert [each.kind for each in found] == kinds
    assert all(each.text.endswith("`") for each in found)


def test_a_server_that_is_moved_back_by_a_correction_is_no_difference() -> None:
    then = replace(AGREEING, servers={"s1": ACTIVE._replace(host="cmp2")})
    assert not list(differences.of_servers(corrections.corrected(then, real(WEB), TABLES), real(WEB)))
    assert list(differences.of_servers(corrections.corrected(then, real(WEB), [VOLUMES]), real(WEB)))


def test_volumes_of_new_hosts_don_t_count_as_deleted() -> None:
    assert not list(differences.of_volumes(AGREEING, Records()))


@pytest.mark.parametrize(("restored", "count"), [(TABLES, 3), ([SERVERS], 2), ([VOLUMES], 1), ([], 0)])
def test_only_restored_tables_are_corrected(restored: list, count: int) -> None:
    then = Records({"s1": Server("web", "stopped", "cmp2")}, volumes={"v1": Volume("data", "available")})
    found = list(corrections.find(then, real(WEB), restored))
    assert sum(bool(each.text) for each in found) == count
    assert any("GREATEST(@next, 27)" in each.statements for each in found) == (SERVERS in restored)


def test_a_difference_stays_until_it_is_solved(tmp_path: Path) -> None:
    now = Records(volumes={"v2": Volume(None, "available")}, deleted_volumes=frozenset({"v1"}))
    pending.add(tmp_path, differences.of_volumes(AGREEING, now))
    pending.add(tmp_path, differences.of_servers(AGREEING, real()))

    def kinds(records: Records, reality: Reality) -> list[str]:
        return [each.kind for each in pending.unsolved(pending.read(tmp_path), records, reality)]

    assert kinds(AGREEING, real()) == ["newer-volume", "deleted-volume", "deleted-server"]
    assert kinds(now, real()) == []
    assert kinds(now, real(silent=("cmp1",))) == ["deleted-server"]
    (tmp_path / pending.FILE).write_text("[")
    with pytest.raises(InputError, match="damaged"):
        pending.read(tmp_path)


@pytest.mark.parametrize(
    ("now", "silent", "words"),
    [
        (Records(deleted_servers=frozenset({"s1"})), ("cmp2",), "server delete s1"),
        (Records({"s1": Server("web", "shelved_offloaded", None)}), (), "It was shelved"),
        (Records({"s1": ACTIVE._replace(host="cmp2")}), ("cmp2",), "may be on cmp2"),
        (Records(), (), "may have been shelved"),
    ],
)
def test_a_deletion_is_advised_only_for_a_deleted_server(now: Records, silent: tuple[str, ...], words: str) -> None:
    (found,) = differences.of_servers(AGREEING, real(silent=silent), now)
    assert words in found.text
    assert ("server delete" in found.text) == bool(now.deleted_servers)


STATS = "Domain: 'instance-0000001a'\n  state.state=3\n  block.0.name=vdb\n  block.0.capacity=2130706432\n\n"


@pytest.mark.parametrize(("second", "is_complete"), [("s1", True), ("s1 s2", False)])
def test_only_a_domain_that_has_disappeared_may_lack(monkeypatch, second: str, is_complete: bool) -> None:
    answers = iter(["s1 s2", f"{XML.replace('</domain>', chr(10) + '</domain>')}\n\n{STATS}", second])
    monkeypatch.setattr(domains, "virsh", lambda *_: next(answers))
    if is_complete:
        (found,) = domains.servers()
        assert (found["sizes"], found["is_paused"]) == ({"v1": 2}, True)
    else:
        with pytest.raises(SystemExit):
            domains.servers()
