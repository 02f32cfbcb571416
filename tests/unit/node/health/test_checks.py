"""The tests of one host, against real servers and file systems."""

import os
import signal
import subprocess
import sys
import threading

import boto3
import pytest
from tests.ports import free_port
from tests.unit.backup.test_remotes import s3 as s3
from tests.unit.hosts.conftest import wait_until_listening
from tests.waiting import await_that

from quorate.node.health import nfs, stores
from quorate.node.health.checks import Check
from quorate.services.blocks.watched_stores import S3

as_root = pytest.mark.skipif(bool(os.geteuid()), reason="NOT RUN: it needs root")


def once(store):
    (check := Check(stores.test(store), interval=0)).round()
    return check.result()


def test_a_test_that_hangs_is_lost_until_it_ends():
    ended = threading.Event()
    check = Check(ended.wait, interval=0, limit=0.05)
    assert check.result()["state"] == "pending"
    threading.Thread(target=check.round, daemon=True).start()
    await_that(lambda: check.result()["state"] == "lost")
    ended.set()
    await_that(lambda: check.result()["state"] == "ok")


@as_root
@pytest.mark.needs("ganesha.nfsd")
def test_nfs(tmp_path, monkeypatch):
    port, log = free_port(), tmp_path / "log"
    (tmp_path / "nas/volumes").mkdir(parents=True)
    (tmp_path / "conf").write_text(f"""
        NFS_CORE_PARAM {{ Protocols = 4; Bind_addr = 127.0.0.1; NFS_Port = {port}; Enable_UDP = false;
            Enable_RQUOTA = false; }}
        NFSV4 {{ Graceless = true; RecoveryRoot = "{tmp_path}/clients"; }}
        NFS_KRB5 {{ Active_krb5 = false; }}
        EXPORT {{ Export_Id = 1; Path = "{tmp_path}/nas"; Pseudo = /nas; Protocols = 4; PrivilegedPort = true;
            Access_Type = RW; Squash = No_Root_Squash; FSAL {{ Name = VFS; }} }}
    """)
    store = {"kind": "nfs", "server": "127.0.0.1", "port": str(port), "path": "nas/volumes"}
    with subprocess.Popen(["ganesha.nfsd", "-F", "-f", tmp_path / "conf", "-L", log, "-p", tmp_path / "pid"]) as server:
        try:
            wait_until_listening(port, server, log, 60)
            await_that(lambda: once(store)["state"] == "ok")
            about = os.statvfs(tmp_path)
            assert once(store)["value"]["available"] == pytest.approx(about.f_bavail * about.f_frsize, rel=0.2)
            assert "no such export" in once(store | {"path": "nas/other"})["detail"]
            server.send_signal(signal.SIGSTOP)
            monkeypatch.setattr(nfs, "LIMIT", 0.3)
            await_that(lambda: once(store)["state"] == "lost")
        finally:
            server.kill()
    assert once(store)["state"] == "error", "a refusal proves that the path works"


@pytest.mark.parametrize("use", S3)
def test_s3(s3, tmp_path, use):
    def state(**own):
        lines = (f"{S3[use]['options'][word]} = {value}\n" for word, value in (usual | own).items())
        (tmp_path / "conf").write_text(f"[{S3[use]['section']}]\n{''.join(lines)}")
        return once({**S3[use], "kind": "s3", "files": [tmp_path / "conf"]})["state"]

    usual = {"url": s3, "key": "k", "secret": "s%", "bucket": use}
    assert state() == "ok", "the first upload creates the bucket"
    keys = {"aws_access_key_id": "k", "aws_secret_access_key": "s", "region_name": "us-east-1"}
    boto3.client("s3", endpoint_url=s3, **keys).create_bucket(Bucket=use)
    assert [state(), state(url=f"http://127.0.0.1:{free_port()}"), state(secret="")] == ["ok", "lost", "error"]


ROOT = """
import subprocess, sys
from quorate.node.health import checks, system
check = checks.Check(system.Root([sys.argv[1]]).test, interval=0)
changes = ("size=200m", "size=300m", "size=1g", "nr_inodes=9", "ro")
for options in ("size=300m", *(f"remount,{each}" for each in changes)):
    subprocess.run(["mount", "-t", "tmpfs", "-o", options, "tmpfs", sys.argv[1]], check=True)
    check.round()
    print(check.result()["detail"] or "ok")
"""


@as_root
def test_a_full_file_system_needs_twice_the_space_to_count_again(tmp_path):
    said = subprocess.check_output(["unshare", "--mount", sys.executable, "-c", ROOT, tmp_path], text=True)
    for line, words in zip(said.splitlines(), ("ok", "200 MiB", "300 MiB", "ok", "inodes", "read-only"), strict=True):
        assert words in line


ISCSI = """
from quorate.node.health import checks, stores
import subprocess
subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
stores.LIMIT = 2
for server in ("127.0.0.1", "192.0.2.1"):
    (check := checks.Check(stores.test({"kind": "iscsi", "server": server}), interval=0)).round()
    print(check.result()["state"])
"""


@as_root
def test_the_address_of_iscsi_targets():
    assert subprocess.check_output(["unshare", "--net", sys.executable, "-c", ISCSI], text=True) == "ok\nlost\n"
