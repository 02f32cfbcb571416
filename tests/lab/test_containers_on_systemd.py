"""Container nodes on a host with systemd and cgroup v2 alone. That host is a container with this machine's files."""

import io
import os
import tarfile
import tempfile
from pathlib import Path

import pytest

from quorate.lab.command import run
from quorate.lab.container import Container, remove_all
from quorate.lab.network import Namespace

from .conftest import EXAMPLES, QUORATE, await_that, lab

UNIT = """\
[Service]
ExecStart=/bin/sh -ex /steps
Environment="HOME={home}" "PATH={path}" "PYTHONPATH={python}" QUORATE_FILE=/tmp/galera.yaml
StandardOutput=journal+console
ExecStopPost=/bin/systemctl poweroff --force
"""
STEPS = """\
test "$(stat --file-system --format=%T /sys/fs/cgroup)" = cgroup2fs
cp /galera.yaml /tmp
before=$(ls /sys/fs/cgroup | grep -v '[.]' || true)
quorate lab up --nodes containers
systemctl daemon-reload
quorate lab power off ctl1
quorate lab up
quorate apply
quorate lab down
test "$(ls /sys/fs/cgroup | grep -v '[.]' || true)" = "$before"
test -z "$(pgrep -x systemd-nspawn)"
echo all steps have passed
"""


@pytest.mark.long
def test_a_cluster_runs_and_leaves_nothing(tmp_path: Path) -> None:
    for _ in lab(tmp_path / "galera.yaml", EXAMPLES / "galera.yaml", "--nodes", "containers"):
        pass  # that host has no network, and needs the image in the cache
    path = f"{QUORATE.parent}:{os.environ['PATH']}"
    files = {
        "etc/systemd/system/default.target": "[Unit]\nRequires=steps.service\n",
        "etc/systemd/system/steps.service": UNIT.format(
            home=Path.home(), path=path, python=os.environ.get("PYTHONPATH", "")
        ),
        "steps": STEPS,
        "galera.yaml": (tmp_path / "galera.yaml").read_text(),
    }
    namespace = Namespace(f"quorate-host-{os.getpid()}")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as memory:  # an overlay's changes can't be inside its image
        folder = Path(memory) / "host"
        folder.mkdir()
        with tarfile.open(folder / "seed.tar", "w") as seed:
            for name, text in files.items():
                member = tarfile.TarInfo(name)
                member.size = len(text.encode())
                seed.addfile(member, io.BytesIO(text.encode()))
        host = Container("host", folder, namespace)
        run("ip", "netns", "add", namespace.name)
        try:
            host.start(Path("/"), ())
            await_that(lambda: not host.is_running(), "the end of the steps", 900)
        finally:
            remove_all(namespace, folder.parent)
            run("ip", "netns", "delete", namespace.name)
            print(console := (folder / "console").read_text(errors="replace"))
    assert "all steps have passed" in console
