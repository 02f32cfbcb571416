"""The programs of the guest, run by the real busybox."""

import json
import lzma
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.guest import Guest, kill
from tests.waiting import await_that

from quorate.lab import guest


@pytest.fixture
def running(tmp_path: Path) -> Iterator[Guest]:
    running = Guest(tmp_path)
    yield running
    running.stop()


def written(running: Guest) -> int:
    return int(json.loads(running.status.read_text())["written"]) if running.status.exists() else 0


def test_it_writes_numbered_blocks_and_continues_after_a_restart(running: Guest) -> None:
    first = running.write()
    await_that(lambda: written(running) >= 2)
    kill(first)
    before = written(running)
    running.status.unlink()
    running.write()
    await_that(lambda: written(running) > before)
    running.serve()
    seen = running.get().json()
    assert seen["written"] > before
    assert seen["failed"] == 0
    numbers = sorted(map(int, running.get("/cgi-bin/blocks.sh").text.split()))
    assert numbers == list(range(1, numbers[-1] + 1))
    assert numbers[-1] >= seen["written"]


def test_two_writers_leave_a_number_twice(running: Guest) -> None:
    running.write()
    await_that(lambda: written(running) >= 1)
    running.write()
    running.serve()
    await_that(lambda: len(numbers := running.get("/cgi-bin/blocks.sh").text.split()) > len({*numbers}))


def test_a_failed_write_is_counted_and_not_acknowledged(running: Guest) -> None:
    running.write("/dev/full")
    await_that(lambda: running.status.exists() and json.loads(running.status.read_text())["failed"] == 2)
    assert written(running) == 0


def test_a_lease_is_set_on_the_interface(running: Guest) -> None:
    root = running.root
    unshare = ["unshare", "--net", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*unshare, "true"], capture_output=True).returncode:
        pytest.skip("this user can't create a network namespace")
    lease = {"interface": "lo", "ip": "10.1.2.3", "mask": "24", "router": "10.1.2.1", "mtu": "1442"}
    script = f"{root}/lease.sh deconfig && {root}/lease.sh bound && ip address show lo && ip route"
    seen = subprocess.run(
        [*unshare, root / "bin/sh", "-c", script], env=lease | {"PATH": f"{root}/bin"}, capture_output=True, text=True
    ).stdout
    assert "inet 10.1.2.3/24" in seen
    assert "mtu 1442" in seen
    assert "default via 10.1.2.1 dev lo" in seen


def test_modules_are_loaded_after_those_that_they_need(tmp_path: Path) -> None:
    needs = {"isofs": "cdrom", "cdrom": "", "sr-mod": "scsi_mod,cdrom", "scsi_mod": "", "unused": "isofs"}
    modules = {name: f"{name}\0depends={others}\0".encode() for name, others in needs.items()}
    for name, module in modules.items():
        (tmp_path / f"{name}.ko.xz").write_bytes(lzma.compress(module))
    found = guest.in_load_order(tmp_path, ("sr_mod", "built_in", "isofs"))
    assert list(found) == [modules[name] for name in ("scsi_mod", "cdrom", "sr-mod", "isofs")]
