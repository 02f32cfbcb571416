"""A lab of containers is reached with plain ssh, saved, restored and removed."""

import contextlib
import subprocess
from pathlib import Path

from quorate.lab import Lab
from quorate.lab.container import HIERARCHIES

from .conftest import Site, make_ready


def test_its_ssh_config_works_from_any_shell(galera: Site) -> None:
    ssh = ("ssh", "-F", galera.state / "ssh_config")
    assert "\nproxycommand nsenter" in subprocess.check_output([*ssh, "-G", "ctl2"], text=True)  # before it connects
    assert subprocess.check_output([*ssh, "ctl2", "hostname"]) == b"ctl2\n"


def test_a_restore_undoes_all_changes_since_the_save(galera: Site) -> None:
    make_ready(galera)
    galera.sql("ctl1", "CREATE DATABASE saved; CREATE TABLE saved.t (id INT PRIMARY KEY) SELECT 1 AS id")
    galera.on("ctl1", "rm", "/etc/issue")  # a file of the image
    due = [each["step"] for each in galera.json("plan")]  # earlier tests leave a new certificate
    galera.quorate("lab", "save", "before")
    for node in ("ctl1", "ctl2", "ctl3"):
        galera.on(node, "rm", "-r", "/var/lib/quorate-galera/saved")
    (galera.state / "secrets/bmc-ctl1").write_text("newer")
    assert "newer versions are in" in galera.quorate("lab", "restore", "before").stdout
    make_ready(galera)
    assert galera.sql("ctl3", "SELECT id FROM saved.t") == "1"
    galera.on("ctl1", "test", "!", "-e", "/etc/issue")
    assert [each["step"] for each in galera.json("plan")] == due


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
