"""Backups on other machines: a real sshd, and a server for S3."""

import asyncio
import getpass
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import boto3
import pytest
from tests.ports import free_port
from tests.programs import need
from tests.unit.hosts.conftest import Sshd, sshd, wait_until_listening

from quorate.backup.opening import open_target
from quorate.backup.remotes import Remote
from quorate.backup.targets import Stalled, Target, TargetFailed
from quorate.errors import InputError
from quorate.lab import Lab
from quorate.site import Site

__all__ = ["sshd"]

LARGE = os.urandom(1 << 20) * 3


@pytest.fixture(scope="session")
def s3(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The URL of a running server."""
    need("rclone")
    port, log = free_port(), tmp_path_factory.mktemp("s3") / "log"
    with log.open("wb") as output:
        process = subprocess.Popen(
            [sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)], stdout=output, stderr=output
        )
    try:
        wait_until_listening(port, process, log, 120)
        yield f"http://127.0.0.1:{port}"
    finally:
        process.terminate()
        process.wait()


def site(folder: Path, backup: str) -> Site:
    file = folder / "small.yaml"
    file.write_text(f"cluster: small\nnodes: [a, b, c]\nservices: {{database: {{backup: {{{backup}}}}}}}\n")
    opened = Site.open(file)
    opened.secrets.create(["backup-key"])
    return opened


def secret(site: Site, name: str, content: str) -> None:
    path = site.secrets.folder / name
    path.write_text(content)
    path.chmod(0o600)


def over_ssh(tmp_path: Path, sshd: Sshd) -> Site:
    opened = site(tmp_path, f"to: 'ssh://{getpass.getuser()}@127.0.0.1:{sshd.port}{tmp_path}/vault'")
    secret(opened, "backup-ssh-key", (sshd.folder / "user").read_text())
    sshd.trust()
    shutil.copy(sshd.known_hosts, opened.secrets.folder / "backup-ssh-hosts")
    return opened


def in_s3(tmp_path: Path, url: str) -> Site:
    opened = site(tmp_path, f"to: 's3://{tmp_path.name.replace('_', '-')}/some/where', endpoint: '{url}'")
    secret(opened, "backup-s3-id", "an-id")
    secret(opened, "backup-s3-secret", "a-$ecret")
    return opened


def create_bucket(target: Remote) -> None:
    """With versions: without them, moto names one that it then refuses."""
    options = target.environment
    client = boto3.client(
        "s3",
        endpoint_url=options["RCLONE_CONFIG_TARGET_ENDPOINT"],
        aws_access_key_id=options["RCLONE_CONFIG_TARGET_ACCESS_KEY_ID"],
        aws_secret_access_key=options["RCLONE_CONFIG_TARGET_SECRET_ACCESS_KEY"],
        region_name="us-east-1",
    )
    bucket = target.root.partition("/")[0]
    client.create_bucket(Bucket=bucket)
    client.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})


@pytest.fixture(params=["ssh", "s3"])
def remote(request: pytest.FixtureRequest, tmp_path: Path) -> Remote:
    need("rclone")
    is_ssh = request.param == "ssh"
    server = request.getfixturevalue("sshd" if is_ssh else "s3")
    found = open_target(over_ssh(tmp_path, server) if is_ssh else in_s3(tmp_path, server))
    assert isinstance(found, Remote)
    if not is_ssh:
        create_bucket(found)
    return found


async def write(target: Target, path: str, content: bytes, error: Exception | None = None) -> None:
    async with target.writing(path) as append:
        await append(content)
        if error:
            raise error


def test_files_come_back_as_they_were(remote: Remote) -> None:
    async def check() -> None:
        assert await remote.names("small") == []
        await write(remote, "small/1/data", LARGE)
        await write(remote, "small/1/text", b"older")
        await write(remote, "small/1/text", b"content")
        assert await remote.names("small") == ["1"]
        for each in (remote, await remote.view("small", "text")):
            assert await each.names("small/1") == ["data", "text"]
            assert await each.size("small/1/data") == len(LARGE)
            assert await each.read("small/1/text") == b"content"
            assert b"".join([piece async for piece in each.pieces("small/1/data")]) == LARGE
            for question in (each.read, each.size):
                with pytest.raises(FileNotFoundError):
                    await question("small/1/other")
        for _ in range(2):
            await remote.delete("small/1/data")
        assert await remote.names("small/1") == ["text"]

    asyncio.run(check())


def test_an_interrupted_file_never_appears(remote: Remote) -> None:
    with pytest.raises(KeyError):
        asyncio.run(write(remote, "small/1/data", LARGE, KeyError()))
    assert asyncio.run(remote.names("small")) == []


def test_a_server_that_hangs_ends_the_backup(tmp_path: Path, sshd: Sshd) -> None:
    need("rclone")
    target = open_target(over_ssh(tmp_path, sshd))
    target.patience = 0.1
    os.kill(sshd.process.pid, signal.SIGSTOP)
    try:
        with pytest.raises(Stalled, match=r"this target hasn't answered for 0\.1 s"):
            asyncio.run(write(target, "small/1/data", b"content"))
    finally:
        os.kill(sshd.process.pid, signal.SIGCONT)


def test_only_the_right_ssh_server_is_used(tmp_path: Path, sshd: Sshd) -> None:
    need("rclone")
    opened = over_ssh(tmp_path, sshd)
    hosts = opened.secrets.folder / "backup-ssh-hosts"
    hosts.write_text(hosts.read_text().replace("127.0.0.1", "127.0.0.2"))
    with pytest.raises(TargetFailed, match="key is unknown") as failed:
        asyncio.run(open_target(opened).names("small"))
    assert "another machine may pretend to be this one" in failed.value.todo
    hosts.unlink()
    with pytest.raises(InputError, match=r"the host keys of .* are missing") as missing:
        open_target(opened)
    assert f"ssh-keyscan -p {sshd.port} 127.0.0.1 > {hosts}" in missing.value.todo


def test_the_message_has_the_line_that_permits_the_key(tmp_path: Path, sshd: Sshd) -> None:
    need("rclone")
    opened = over_ssh(tmp_path, sshd)
    secret(opened, "backup-ssh-key", (sshd.folder / "stranger").read_text())
    with pytest.raises(TargetFailed, match="unable to authenticate") as failed:
        asyncio.run(open_target(opened).names("small"))
    assert failed.value.todo.endswith((sshd.folder / "stranger.pub").read_text().strip())


def test_a_missing_bucket_or_credential(tmp_path: Path, s3: str) -> None:
    opened = in_s3(tmp_path, s3)
    with pytest.raises(TargetFailed, match="NoSuchBucket"):
        asyncio.run(write(open_target(opened), "small/1/data", b"content"))
    (opened.secrets.folder / "backup-s3-id").unlink()
    with pytest.raises(InputError, match="this part of the access key for S3 is missing"):
        open_target(opened)


@pytest.mark.needs("rclone")
def test_another_machine_is_one_in_the_lab_s_network(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Outside, its address may belong to a stranger."""
    entered: list[Path] = []
    monkeypatch.setattr(Lab, "exists", lambda _: True)
    monkeypatch.setattr(Lab, "enter", lambda lab: entered.append(lab.folder))
    open_target(site(tmp_path, "to: /srv"))
    assert not entered
    opened = in_s3(tmp_path, "http://10.20.0.13:9000")
    open_target(opened)
    assert entered == [opened.lab.folder]


@pytest.mark.parametrize("to", ["ssh://vault/srv", "ssh://me@vault", "ssh://me@vault:0/srv", "s3://B/x", "ftp://x/y"])
def test_a_misspelt_place(tmp_path: Path, to: str) -> None:
    with pytest.raises(InputError):
        open_target(site(tmp_path, "to: /srv"), to)
    with pytest.raises(InputError):
        site(tmp_path, f"to: '{to}'")
