"""Deleted data comes back, on real nodes, which make backups on a schedule."""

import subprocess
import time

import pytest

from quorate.cluster.loading import load

from .conftest import CLUSTER_FILE, Site, await_that, lab


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_deleted_tables_come_back_with_every_acknowledged_row(tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("backup")
    example = folder / "example.yaml"
    example.write_text(f"{CLUSTER_FILE.read_text().rstrip()}\n    backup: {{to: {folder}/backups}}\n")
    for site in lab(folder / "lab.yaml", example):
        site.quorate("apply")
        report = site.json("drill", "accidental-delete", "--on", "active:database")
        assert report["services"]["database"]["clients"]["outcomes"]["acknowledged"] > 100
        assert report["lost"] == 0


@pytest.mark.long
@pytest.mark.timeout(1800)
def test_the_other_node_continues_the_schedule(tmp_path_factory: pytest.TempPathFactory) -> None:
    """The third node has the backups, so that nothing outside the lab is needed."""
    folder = tmp_path_factory.mktemp("schedule")
    vault = str(next(iter(load(CLUSTER_FILE.read_bytes(), "").nodes["ctl3"].links.values())).address.ip)
    example = folder / "example.yaml"
    backup = f"backup: {{to: 'ssh://root@{vault}/srv/backup', every: 15min, keep: 1d}}"
    example.write_text(f"{CLUSTER_FILE.read_text().rstrip()}\n    {backup}\n")
    for site in lab(folder / "lab.yaml", example):
        site.quorate("init")
        permit(site, "ctl3", vault)
        site.quorate("apply")
        active, other = site.pair()
        await_copy(site, active, 0)
        site.quorate("lab", "power", "off", active)
        await_copy(site, other, time.time())
        site.quorate("lab", "power", "on", active)
        site.await_ready()
        site.quorate("backup", "verify")


def permit(site: Site, node: str, address: str) -> None:
    """Lets the schedule store backups on a node."""
    secrets = site.state / "secrets"
    (secrets / "backup-ssh-hosts").write_text(site.on("ctl1", "ssh-keyscan", address))
    command = ["ssh-keygen", "-y", "-f", secrets / "backup-ssh-key"]
    public = subprocess.run(command, capture_output=True, check=True, text=True).stdout.strip()
    site.on(node, "sh", "-c", f"echo '{public}' >> /root/.ssh/authorized_keys")


def await_copy(site: Site, node: str, after: float) -> None:
    """Waits until a node has copied all changes until a moment."""

    def is_done() -> bool:
        return site.json("status", status=None)["changes"].get(node, {}).get("latest", 0) > after

    await_that(is_done, f"{node} copies the changes until {after}", 600)
