"""Parts of the tests that change a lab's release of OpenStack."""

import re
import subprocess
import time

from quorate.cluster.releases import ENVIRONMENTS

from .conftest import QUORATE, Site

OLD, NEW = "2025.1", "2026.1"


def name_release(site: Site, release: str) -> None:
    site.file.write_text(f"openstack: {release}\n" + re.sub(r"(?m)^openstack:.*\n", "", site.file.read_text()))


def running(site: Site, node: str, unit: str) -> str:
    """The release whose libraries the processes of a unit have loaded."""
    maps = f"for p in $(cat /sys/fs/cgroup/system.slice/{unit}.service/cgroup.procs); do cat /proc/$p/maps; done"
    loaded = site.on(node, "sh", "-c", f"{maps} | grep -o '/.*-packages/' | sort -u")
    assert "-packages/" in loaded
    return NEW if f"{ENVIRONMENTS}/{NEW}" in loaded else OLD


def upgrade(site: Site, *options: str, at: str = "", fault=subprocess.Popen.kill) -> int:
    """Returns the exit status. The fault follows the first line of progress that has `at`."""
    argv, began = [QUORATE, "upgrade", "--yes", *options, "--file", site.file], time.monotonic()
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        for line in process.stdout:
            print(time.strftime("%T"), line, end="", flush=True)
            assert not line.startswith("Traceback"), process.stdout.read()
            if at and at in line:
                at = ""
                fault(process)
    print(f"Measured: `upgrade` ended with {process.returncode} after {time.monotonic() - began:.0f} s")
    assert not at
    return process.returncode
