"""All nodes are lost with their disks, and a backup brings the cluster back on new ones."""

import contextlib
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from . import preloaded
from .conftest import EXAMPLES, QUORATE, Site, await_that, lab

VAULT = "10.20.0.254"
"""This machine, in the lab's network."""


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_the_stock_client_finds_its_users_projects_and_images(tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("loss")
    given, got, example = folder / "given", folder / "got", folder / "example.yaml"
    given.write_bytes(os.urandom(1 << 20))
    text = (EXAMPLES / "lab.yaml").read_text()
    example.write_text(text.replace("  messaging:", f"    backup: {{to: {folder}/backups}}\n  messaging:", 1))
    for site in lab(folder / "lab.yaml", example):
        site.quorate("apply")
        project = openstack(site, "project", "create", "-f", "value", "-c", "id", "precious")
        user = openstack(site, "user", "create", "--project", project, "-f", "value", "-c", "id", "somebody")
        upload = ("image", "create", "--file", str(given), "--disk-format", "raw", "-f", "value", "-c", "id", "disk")
        image = openstack(site, *upload)
        report = site.json("drill", "all-hosts-lost", timeout=2400)
        assert {"database", "identity", "image"} <= report["services"].keys()
        assert openstack(site, "project", "show", "-f", "value", "-c", "id", "precious") == project
        assert openstack(site, "user", "show", "-f", "value", "-c", "id", "somebody") == user
        openstack(site, "image", "save", "--file", str(got), image)
        assert got.read_bytes() == given.read_bytes()


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_the_schedule_alone_is_enough_without_the_operator_s_machine(tmp_path_factory: pytest.TempPathFactory) -> None:
    """`quorate backup` never runs. Only the target and a copy of the key survive."""
    folder = tmp_path_factory.mktemp("scheduled")
    given, got, example, vault = (folder / name for name in ("given", "got", "example.yaml", "vault"))
    given.write_bytes(os.urandom(1 << 20))
    database = f"{{replicated_by: galera, backup: {{to: 'ssh://me@{VAULT}:2222/all', every: 6h, keep: 1d}}}}"
    services = f"{{database: {database}, identity: {{}}, image: {{}}}}"
    example.write_text(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {services}\n")
    for site in lab(folder / "lab.yaml", example):
        site.quorate("init")
        with serving(site, vault):
            site.quorate("apply")
            site.quorate("keys", "rotate", "identity-tokens")
            await_job(site, "verifications", 0)
            project = openstack(site, "project", "create", "-f", "value", "-c", "id", "precious")
            openstack(site, "image", "create", "--file", str(given), "--disk-format", "raw", "disk")
            written = time.time()
            await_job(site, "changes", written)
            await_that(lambda: any(vault.glob("all/lab/*/images-scheduled.json")), "the image is copied")
            assert [each for each in site.json("status")["warnings"] if "% full" not in each] == []
        secrets = {path.name: path.read_bytes() for path in (site.state / "secrets").iterdir()}
        key = shutil.copy(site.state / "secrets/backup-key", folder)
        site.quorate("lab", "down")
        shutil.rmtree(site.state)
        site.file.unlink()

        subprocess.run(
            [QUORATE, "backup", "extract", "--from", vault / "all", "--key", key, "--to", folder], check=True
        )
        assert {path.name: path.read_bytes() for path in (site.state / "secrets").iterdir()} == secrets
        site.quorate("lab", "up")
        with serving(site, vault):
            site.quorate("apply")
            site.quorate("restore", "--at", "latest", "--yes")
        site.await_ready()
        assert openstack(site, "project", "show", "-f", "value", "-c", "id", "precious") == project
        openstack(site, "image", "save", "--file", str(got), "disk")
        assert got.read_bytes() == given.read_bytes()


@contextlib.contextmanager
def serving(site: Site, vault: Path) -> Iterator[None]:
    """An SFTP server for this folder, in the lab's network. It uses the client's key as its own, too."""
    key, public = site.state / "secrets/backup-ssh-key", vault.with_suffix(".pub")
    vault.mkdir(exist_ok=True)
    public.write_bytes(subprocess.check_output(["ssh-keygen", "-y", "-f", key]))
    key.with_name("backup-ssh-hosts").write_text(f"[{VAULT}]:2222 {public.read_text()}")
    options = [f"--addr={VAULT}:2222", f"--key={key}", f"--authorized-keys={public}", "--config=", "--quiet"]
    command = [QUORATE, "lab", "run", "--file", site.file, "--", "rclone", "serve", "sftp", vault, *options]
    with subprocess.Popen(command) as server:
        try:
            yield
        finally:
            server.kill()


def await_job(site: Site, job: str, after: float) -> None:
    """Waits until a job of the schedule has succeeded after a moment, on any node."""

    def is_done() -> bool:
        return any(each["latest"] > after for each in site.json("status", status=None)[job].values())

    await_that(is_done, f"{job} after {after}", 600)


def openstack(site: Site, *words: str) -> str:
    """Runs the stock client. Returns its answer."""
    done = preloaded.run(["openstack", *words], 300, in_lab_of=site.file)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()
