"""The updates of a host, from apt's simulation."""

import re
import subprocess

import pytest
from tests.unit.services.test_controllers_with_servers import CLUSTER, files

from quorate.design import unattended
from quorate.operations.updates import Updates, parse

SIMULATION = """\
Calculating upgrade...
The following packages have been kept back:
  corosync
  libknet1t64
The following packages will be upgraded:
  haproxy
Inst haproxy [3.0.11-1] (3.0.11-1+deb13u1 Debian-Security:13/stable-security [amd64]) []
Inst linux-image-6.12.48+deb13-amd64 (6.12.48-1 Debian-Security:13/stable-security [amd64])
Conf haproxy (3.0.11-1+deb13u1 Debian-Security:13/stable-security [amd64])
"""


def test_a_new_kernel_needs_a_reboot():
    found = parse(SIMULATION)
    assert [*found.versions.values()] == [("3.0.11-1", "3.0.11-1+deb13u1"), ("", "6.12.48-1")]
    assert (found.kept_back, found.need_reboot) == (("corosync", "libknet1t64"), True)
    assert not parse(SIMULATION.replace("linux-image", "linux-doc")).need_reboot


@pytest.mark.parametrize(
    ("name", "old", "same", "other"),
    [
        ("base-files", "13.8", "13.9+deb13u1", "14"),
        ("python3-nova", "2:31.0.0-6", "2:31.1.0-1", "2:32.0.0-1~bpo13+1"),
        ("mariadb-server", "1:11.8.2-1", "1:11.8.3-0+deb13u1", "1:11.9.0-1"),
    ],
)
def test_another_release_is_a_blocker(name, old, same, other):
    assert not [*Updates({name: (old, same)}).blockers()]
    assert f"{name} {other} is another release" in next(Updates({name: (old, other)}).blockers())


@pytest.mark.needs("apt-config")
def test_unattended_upgrades_skip_the_services_of_both_roles_but_not_ssh(tmp_path):
    (file := tmp_path / "apt.conf").write_text(files(CLUSTER)[unattended.APT])
    command = ["apt-config", "-c", file, "dump", "--format=%v%n", "Unattended-Upgrade::Package-Blacklist"]
    skipped = re.compile("|".join(subprocess.check_output(command, text=True).split())).match
    assert all(map(skipped, ("pacemaker", "corosync", "mariadb-server-core", "nova-compute", "python3-nova")))
    assert not any(map(skipped, ("openssh-server", "sudo", "linux-image-amd64")))
