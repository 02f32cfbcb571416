"""A new site with Identity of 2026.1: a pinned package, its roll-out, and the return. It needs the package index."""

import pytest

from quorate.cluster.releases import GAZPACHO
from quorate.environments import lock
from tests.unit.environments.conftest import Index

from .conftest import GALERA, Site, await_that, lab, make_ready, running
from .releasing import upgrade
from .test_changes import under_load
from .test_day_two import offer

pytestmark = pytest.mark.long

NODES = ("ctl1", "ctl2", "ctl3")
USUAL, PINNED = lock.shipped(GAZPACHO).packages["msgpack"].version, "1.1.1"


@pytest.fixture(scope="module")
def small(tmp_path_factory):
    example = tmp_path_factory.mktemp("packages") / "example.yaml"
    example.write_text(f"openstack: {GAZPACHO.name}\n{GALERA}  identity:\n")
    for site in lab(example.with_name("office.yaml"), example, "--nodes=containers", "--boot-delay=5"):
        site.quorate("apply")
        for node in NODES:
            offer(site, node)
        yield site


def versions(site: Site) -> list[str]:
    """Those of msgpack in each node's running Keystone."""
    maps = "for p in $(cat /sys/fs/cgroup/system.slice/keystone.service/cgroup.procs); do cat /proc/$p/maps; done"
    script = f"sed -n 's/^Version: //p' $({maps} | grep -o '/opt/.*/msgpack' | sort -u)-*/METADATA"
    return [site.on(node, "sh", "-c", script).strip() for node in NODES]


def test_a_pin_is_rolled_out_and_reverted_under_load(small):
    assert "no host has a previous" in small.quorate("upgrade", "--revert", status=1).stderr
    small.quorate("packages", "pin", f"msgpack=={PINNED}")
    assert not small.json("plan")
    assert "differ from the lock" in str(small.json("status")["warnings"])
    assert f"msgpack {USUAL} -> {PINNED}" in small.quorate("upgrade", "--dry-run").stdout
    with under_load(small):
        assert upgrade(small, "--no-backup", at="switching to the environment") == -9
        assert not upgrade(small, "--no-backup")
        assert versions(small) == [PINNED] * 3
        assert not upgrade(small, "--no-backup", "--revert")
    assert versions(small) == [USUAL] * 3
    small.quorate("packages", "unpin", "msgpack")
    assert "No host has updates" in small.quorate("upgrade").stdout
    assert [each["releases"] for each in small.json("status")["openstack"].values()] == [[GAZPACHO.name]] * 3


def test_a_broken_package_reaches_one_host_and_is_reverted(small, tmp_path, monkeypatch):
    index = Index(tmp_path / "wheels")
    index.add("msgpack", f"{USUAL}+broken", files={"msgpack/__init__.py": "raise RuntimeError('a broken package')"})
    monkeypatch.setenv("UV_FIND_LINKS", str(index.folder))
    make_ready(small)
    before = small.json("status")["openstack"]
    small.quorate("packages", "pin", f"msgpack=={USUAL}+broken")
    with under_load(small):
        with running("upgrade", "--yes", "--no-backup", "--file", small.file):
            await_that(lambda: "api_start_0" in str(small.json("status", status=None)["missing"]), "a failure", 900)
        after = small.json("status", status=1)["openstack"]
        assert [node for node in NODES if after[node] != before[node]] == ["ctl1"]
        assert "Upgraded: ctl1." in small.quorate("upgrade", "--yes", "--no-backup", "--revert").stdout
    assert versions(small) == [USUAL] * 3
