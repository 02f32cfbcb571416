"""Keeps unattended-upgrades and needrestart from restarting the cloud's services. Other packages still get updates."""

import re
from collections.abc import Iterable

from quorate.services.parts import File, Part

APT, NEEDRESTART = "/etc/apt/apt.conf.d/99quorate", "/etc/needrestart/conf.d/quorate.conf"
FAMILIES = ("ceph", "drbd", "erlang", "galera", "libvirt", "mariadb", "openvswitch", "ovn", "python3", "qemu")
"""The beginnings of the names of dependencies that restart a daemon, or that a running one loads later."""
HARMLESS = ("openssh-server", "iproute2")
HEAD = "# Written by Quorate. `quorate upgrade` updates and restarts the cloud's services, one host at a time.\n"


def guard(*parts: Part) -> Part:
    """The files for each host with packages. Neither tool has to be installed."""
    hosts = dict.fromkeys(host for part in parts for host in part.packages)
    return Part(files={host: _files(name for part in parts for name in part.packages.get(host, ())) for host in hosts})


def _files(packages: Iterable[str]) -> tuple[File, ...]:
    own = {name for name in packages if name not in HARMLESS and not name.startswith(FAMILIES)}
    patterns = "".join(f'    "{each}";\n' for each in (*FAMILIES, *(re.sub("[+.]", ".", n) + "$" for n in sorted(own))))
    apt = f'Unattended-Upgrade::Automatic-Reboot "false";\nUnattended-Upgrade::Package-Blacklist {{\n{patterns}}};\n'
    return File(APT, (HEAD, apt)), File(NEEDRESTART, (HEAD, "$nrconf{restart} = 'l';\n"))
