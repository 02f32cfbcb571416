"""The inspection program, run on this host as on a node."""

import hashlib
import json
import os
import pwd
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.hosts.inspection import PROGRAM
from quorate.node.inspection import disks as inspect_disks
from quorate.node.inspection import host as inspect
from quorate.services.blocks.replicated_filesystem import drbd_resource


def look(request: dict[str, Any]) -> Any:
    """Runs one inspection, from the program's text, as over SSH."""
    argv = [sys.executable, "-I", "-S", "-c", PROGRAM]
    done = subprocess.run(argv, input=json.dumps(request), capture_output=True, text=True, check=True, timeout=30)
    return json.loads(done.stdout)


def test_an_empty_request_gives_basic_facts() -> None:
    answer = look({})
    assert answer["uid"] == os.getuid()
    assert answer["hostname"] == os.uname().nodename
    assert answer["free"]["/"] > 0
    assert answer["said"] == {}


def test_files_with_hash_and_mode(tmp_path: Path) -> None:
    path = tmp_path / "file"
    path.write_bytes(b"content")
    path.chmod(0o640)
    found = look({"files": [str(path), str(tmp_path / "none"), str(tmp_path)]})["files"]
    assert found[str(path)]["sha256"] == hashlib.sha256(b"content").hexdigest()
    assert found[str(path)]["mode"] == 0o640
    assert found[str(tmp_path / "none")] is None
    assert found[str(tmp_path)] is None, "a folder is not a file"


def test_only_installed_packages_are_listed() -> None:
    if not Path("/usr/bin/dpkg-query").exists():
        pytest.skip("NOT RUN: needs dpkg")
    assert set(look({"packages": ["dpkg", "quorate-no-such-package"]})["packages"]) == {"dpkg"}


def test_numbers_of_system_users_and_of_those_in_the_request(monkeypatch: pytest.MonkeyPatch) -> None:
    person = pwd.struct_passwd(("alice", "x", 1000, 1000, "", "/home/alice", "/bin/sh"))
    monkeypatch.setattr(pwd, "getpwall", lambda: [pwd.getpwuid(0), person])
    assert inspect.answer({})["numbers"] == {}
    found = inspect.answer({"numbers": ["nobody", "quorate-no-such-user"]})["numbers"]
    assert found["users"] == {"root": 0, "nobody": pwd.getpwnam("nobody").pw_uid}, "also a user that is not listed"
    assert found["groups"]["root"] == 0
    assert set(inspect.answer({"numbers": ["alice"]})["numbers"]["users"]) == {"root", "alice"}


def test_addresses_of_this_host_and_others() -> None:
    answer = look({"addresses": ["127.0.0.1", "192.0.2.77"]})
    assert answer["addresses"] == {"127.0.0.1": True, "192.0.2.77": False}


def test_interfaces_with_and_without_an_address() -> None:
    answer = look({"interfaces": ["lo", "no-such-nic"]})
    assert answer["interfaces"] == {"lo": "127.0.0.1", "no-such-nic": None}


@pytest.mark.parametrize(
    ("family", "bound", "expected"),
    [
        (socket.AF_INET, "127.0.0.1", [True, False]),
        (socket.AF_INET, "0.0.0.0", [True, True]),
        (socket.AF_INET6, "::", [True, True]),
        (socket.AF_INET6, "::1", [False, False]),
    ],
)
def test_listening_sockets(family: socket.AddressFamily, bound: str, expected: list[bool]) -> None:
    with socket.socket(family) as server:
        try:
            server.bind((bound, 0))
        except OSError as error:
            pytest.skip(f"NOT RUN: this host has no {bound}: {error}")
        port = server.getsockname()[1]
        places = [f"127.0.0.1:{port}", f"127.0.0.2:{port}"]
        assert list(look({"listeners": places})["listeners"].values()) == [False, False], "bound, and not listening"
        server.listen()
        assert look({"listeners": places})["listeners"] == dict(zip(places, expected, strict=True))


def test_without_a_list_of_sockets_no_service_counts_as_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inspect, "read", lambda _path: "")
    assert inspect.listeners(["127.0.0.1:3306"]) == {}


def test_a_command_that_is_not_installed_has_a_status(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(inspect.COMMANDS, "crm_mon", ["/no/such/program"])
    assert inspect.answer({"cluster": ["crm_mon"]})["said"]["crm_mon"]["status"] == 127


def test_a_command_that_hangs_does_not_affect_others(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(inspect, "TIMEOUT", 0.3)
    results = inspect.run({"hangs": ["sleep", "5"], "answers": ["head", "-c", "200000", "/dev/zero"]})
    assert results["hangs"]["status"] == 124
    assert (results["answers"]["status"], len(results["answers"]["stdout"])) == (0, 200_000)


def test_paths_that_are_not_block_devices(tmp_path: Path) -> None:
    (tmp_path / "file").write_bytes(b"")
    found = look({"devices": [str(tmp_path / "file"), "/dev/null", "/dev/quorate-none"]})["devices"]
    assert found[str(tmp_path / "file")]["block"] is False
    assert found["/dev/null"]["block"] is False
    assert found["/dev/quorate-none"] is None


@pytest.mark.parametrize("dirty", [0, 2**20 - 1, 3 * 2**20, 4 * 2**20 - 1])
def test_a_blank_device_has_zeros_at_both_ends(tmp_path: Path, dirty: int) -> None:
    path = tmp_path / "disk"
    path.write_bytes(bytes(4 * 2**20))
    assert inspect_disks.blank(str(path))
    with path.open("r+b") as disk:
        disk.seek(dirty)
        disk.write(b"\x01")
    assert not inspect_disks.blank(str(path))


@pytest.fixture
def loop(tmp_path: Path) -> Iterator[str]:
    """A block device of 16 MiB."""
    image = tmp_path / "disk"
    with image.open("wb") as disk:
        disk.truncate(16 * 2**20)
    try:
        made = subprocess.run(["losetup", "--show", "--find", image], capture_output=True, text=True, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        pytest.skip(f"NOT RUN: this host can't create a loop device: {error}")
    device = made.stdout.strip()
    try:
        yield device
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)


def test_a_device_before_and_after_its_use(loop: str) -> None:
    fresh = look({"devices": [loop]})["devices"][loop]
    assert fresh["bytes"] == 16 * 2**20
    assert (fresh["signature"], fresh["blank"], fresh["ambiguous"]) == ({}, True, False)
    assert (fresh["mounted"], fresh["holders"], fresh["partitions"]) == ([], [], [])

    subprocess.run(["mkfs.ext4", "-q", "-L", "precious", loop], check=True)
    used = look({"devices": [loop]})["devices"][loop]
    assert used["signature"]["TYPE"] == "ext4"
    assert used["signature"]["LABEL"] == "precious"
    assert used["blank"] is None

    subprocess.run(["wipefs", "-q", "--all", loop], check=True)
    wiped = look({"devices": [loop]})["devices"][loop]
    assert wiped["signature"] == {}
    assert wiped["blank"] is False, "wipefs removes only the signature"


PROC_DRBD = """\
version: 8.4.11 (api:1/proto:86-101)
srcversion: DA6B55A41DED5E58CDBAB30
 0: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----
    ns:3568176 nr:0 dw:228 dr:3570768 al:5 bm:0 lo:0 pe:2 ua:0 ap:0 ep:1 wo:f oos:1676640
\t[=============>......] sync'ed: 68.2% (1636/5120)M
\tfinish: 0:00:21 speed: 77,000 (70,000) K/sec

 2: cs:Unconfigured
 3: cs:WFConnection ro:Secondary/Unknown ds:Outdated/DUnknown C r-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:8
"""


def test_the_content_of_proc_drbd() -> None:
    found = inspect_disks.drbd(PROC_DRBD)
    assert found["version"] == "8.4.11"
    assert list(found["devices"]) == ["0", "3"], "unconfigured minors are left out"
    first, last = found["devices"].values()
    assert (first["role"], first["disk"], first["peer_disk"]) == ("Primary", "UpToDate", "Inconsistent")
    assert (first["percent"], first["out_of_sync"]) == (68.2, 1676640 * 1024)
    assert (last["connection"], last["peer_role"], last["percent"]) == ("WFConnection", "Unknown", None)
    assert inspect_disks.drbd("") == {"version": "", "devices": {}}


# pvs of LVM 2.03 with --segments: a physical volume without a group, and a group with one volume and free space
PVS = {
    "report": [
        {
            "pvseg": [
                {"pv_name": "/dev/sdb", "pv_uuid": "aa", "vg_name": "", "vg_tags": "", "vg_extent_size": "0",
                 "vg_free": "0", "lv_name": "", "lv_size": "", "lv_tags": "", "lv_active": ""},
                {"pv_name": "/dev/sda1", "pv_uuid": "bb", "vg_name": "quorate", "vg_tags": "quorate.cluster=lab",
                 "vg_extent_size": "4194304", "vg_free": "1069547520", "lv_name": "database",
                 "lv_size": "1077936128", "lv_tags": "quorate.volume,quorate.zeroed", "lv_active": "active"},
                {"pv_name": "/dev/sda1", "pv_uuid": "bb", "vg_name": "quorate", "vg_tags": "quorate.cluster=lab",
                 "vg_extent_size": "4194304", "vg_free": "1069547520", "lv_name": "", "lv_size": "0",
                 "lv_tags": "", "lv_active": ""},
            ]
        }
    ]
}  # fmt: skip


def test_the_hosts_of_a_drbd_resource(tmp_path: Path) -> None:
    cluster = load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: }\n", "lab.yaml")
    [volume] = work_out(cluster).volumes
    text = "".join(map(str, drbd_resource(volume, cluster)))
    (tmp_path / "database.res").write_text(text)
    (tmp_path / "global_common.conf").write_text("common { on other {} }\n")
    assert inspect_disks.drbd_hosts(str(tmp_path)) == {"database": ["ctl1", "ctl2"]}
    assert inspect_disks.drbd_hosts(str(tmp_path / "missing")) == {}


def test_the_report_of_lvm() -> None:
    found = inspect_disks.lvm({"status": 0, "stdout": json.dumps(PVS), "stderr": ""})
    assert found is not None
    assert found["groups"].keys() == {"quorate"}
    assert found["groups"]["quorate"]["tags"] == ["quorate.cluster=lab"]
    assert found["groups"]["quorate"]["volumes"] == {
        "database": {"bytes": 1077936128, "tags": ["quorate.volume", "quorate.zeroed"], "active": True}
    }
    assert inspect_disks.lvm({"status": 127, "stdout": "", "stderr": ""}) is None
    assert inspect_disks.lvm({"status": 5, "stdout": "", "stderr": "broken\n"}) == {"error": "broken"}


def test_units_have_the_names_in_the_request() -> None:
    text = (
        "Id=mariadb.service\nLoadState=loaded\nUnitFileState=disabled\nActiveState=active\nNeedDaemonReload=yes\n"
        "InactiveExitTimestampMonotonic=0\nStateChangeTimestampMonotonic=1500000\n\n"
        "Id=none.service\nLoadState=not-found\nUnitFileState=\nActiveState=inactive\nNeedDaemonReload=no\n"
    )
    found = inspect.units(text, ["mysql.service", "none.service"])
    mysql = found["mysql.service"]
    assert (mysql["load"], mysql["enabled"], mysql["active"], mysql["stale"]) == ("loaded", "disabled", "active", True)
    assert mysql["started"] == 0.0, "never started"
    booted = time.time() - time.monotonic()
    assert mysql["changed"] == pytest.approx(booted + 1.5, abs=1)
    assert found["none.service"]["load"] == "not-found"
    assert inspect.units("", ["a.service"]) == {}


def test_node_names_in_corosync_conf() -> None:
    text = "nodelist {\n  node {\n    name: ctl1\n    nodeid: 1\n  }\n  node {\n nodeid: 7\n name: b\n }\n}\n"
    assert inspect.corosync_nodes(text) == {"1": "ctl1", "7": "b"}


@pytest.mark.parametrize("slow_calls", [1, 2])
def test_half_a_list_of_units_is_no_answer(slow_calls: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Pacemaker seemed to be missing, and `apply` advised to stop MariaDB."""
    calls, run = tmp_path / "calls", inspect.run
    script = """echo >> "$1"; echo ActiveState=active; [ "$(wc -l < "$1")" -gt "$2" ] || exec sleep 60
        echo; echo ActiveState=active"""
    systemctl = ["sh", "-c", script, "sh", str(calls), str(slow_calls)]
    monkeypatch.setattr(inspect, "run", lambda commands, *_: run(dict.fromkeys(commands, systemctl)))
    monkeypatch.setattr(inspect, "TIMEOUT", 1.0)
    request = {"units": ["mariadb.service", "pacemaker.service"]}
    if slow_calls == 1:
        assert list(inspect.answer(request)["units"]) == request["units"]
    else:
        with pytest.raises(SystemExit, match="systemctl didn't end within 1 s"):
            inspect.answer(request)
