"""A Galera cluster in containers: their limits, a restore, and a power cut during a schema change."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.lab import Lab
from quorate.lab.container import HIERARCHIES

from .conftest import EXAMPLES, Site, await_that, lab
from .test_5_galera import assert_deleted_data_comes_back

NODES = ("ctl1", "ctl2", "ctl3")
FORBIDDEN = {"CAP_SYS_MODULE": 16, "CAP_SYS_RAWIO": 17, "CAP_SYS_TIME": 25}


@pytest.fixture(scope="module")
def galera(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp("containers")
    example = folder / "example.yaml"
    example.write_text(f"token: 3s\n{(EXAMPLES / 'galera.yaml').read_text()}")
    for site in lab(folder / "galera.yaml", example, "--nodes", "containers"):
        site.quorate("apply")
        yield site


def test_a_container_can_t_change_this_machine(galera: Site) -> None:
    bounding = int(galera.on("ctl1", "grep", "CapBnd", "/proc/self/status").split()[1], 16)
    assert not [name for name, bit in FORBIDDEN.items() if bounding >> bit & 1]
    settings = ("/proc/sys/vm/swappiness", "/proc/sys/kernel/panic", "/proc/sysrq-trigger", "/sys/power", "/sys/kernel")
    writable = ("-maxdepth", "0", "-writable", "-printf", "writable")
    assert "writable" not in galera.on("ctl1", "find", *settings, *writable, check=False)
    assert "writable" in galera.on("ctl1", "find", "/proc/sys/net/ipv4/ip_forward", *writable)
    assert "default" not in galera.on("ctl1", "ip", "route")
    assert "needs nodes with kernels" in galera.quorate("drill", "panic", "--on", "ctl1", status=1).stderr


def test_a_dropped_table_is_restored_on_all_servers(galera: Site) -> None:
    assert_deleted_data_comes_back(galera)


def test_a_stale_node_doesn_t_begin_after_a_power_cut_in_a_schema_change(galera: Site) -> None:
    galera.sql("ctl1", "CREATE DATABASE d; CREATE TABLE d.t (id INT PRIMARY KEY)")
    galera.sql("ctl1", "INSERT INTO d.t SELECT seq FROM d.seq_1_to_1000")
    galera.on("ctl1", "crm_standby", "--node", "ctl3", "--update", "on")
    await_that(
        lambda: galera.on("ctl3", "systemctl", "is-active", "mariadb", check=False).strip() == "inactive", "stop"
    )
    galera.sql("ctl1", "INSERT INTO d.t SELECT seq FROM d.seq_1001_to_2000")
    slow = "ALTER TABLE d.t ADD x INT AS (" + " + ".join(["CRC32(SHA2(REPEAT(id, 3000000), 512)) % 9"] * 8) + ") STORED"
    galera.on("ctl1", "systemd-run", "--nice=19", "mariadb", "--execute", slow)
    for node in ("ctl1", "ctl2"):
        position = ("cat", "/var/lib/quorate-galera/grastate.dat")
        await_that(lambda node=node, words=position: "00000000-0000" in galera.on(node, *words), "an erased position")
    machines = Lab(galera.state / "lab")
    for step in (machines.freeze, machines.power_off, machines.power_on):
        for node in NODES:
            step(node)
    await_that(lambda: "Current DC: ctl" in galera.on("ctl1", "crm_mon", "--one-shot", check=False), "a coordinator")
    galera.on("ctl1", "crm_standby", "--node", "ctl3", "--update", "off")
    galera.await_ready(but="A failed action")
    assert [galera.sql(node, "SELECT COUNT(*) FROM d.t") for node in NODES] == ["2000"] * 3


def test_the_lab_leaves_nothing_behind(galera: Site) -> None:
    name = Lab(galera.state / "lab").namespace.name
    assert any((each / name / "ctl1").exists() for each in HIERARCHIES)
    galera.quorate("lab", "down")
    assert not any((each / name).exists() for each in HIERARCHIES)
    assert not list(Path("/run/netns").glob(f"{name}*"))
    assert str(galera.state) not in Path("/proc/self/mounts").read_text()
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):  # it has ended, or is a zombie: an earlier test started containers itself
            assert name not in (process / "cgroup").read_text() or not (process / "cmdline").read_text()
