"""Hosts in namespaces, each with its own name, network, devices, users and sudoers file. They need root.

A host exists for one connection: its sshd is the ProxyCommand, and no socket is involved.
"""

import os
import subprocess
from pathlib import Path

import pytest
from tests.programs import need

START = """\
cd {folder}
hostname {name}
ip link set lo up
mount -t tmpfs -o mode=755 run /run
mkdir /run/sshd /run/dev
cp -a /dev/null /dev/zero /dev/urandom {devices} /run/dev
mount --bind /run/dev /dev
mount -t sysfs sys /sys
mount -t tmpfs -o mode=755 local /usr/local
install -m 644 key.pub /run/keys
replace() {{ cat >/run/new; mount --bind /run/new "$1"; rm /run/new; }}
printf '%s:*:%s::/:/bin/sh\\n' root 0:0 toor 0:0 sshd 99:65534 deploy 4242:65534 | replace /etc/passwd
printf '%s: files\\n' passwd group hosts | replace /etc/nsswitch.conf
printf 'ID=debian\\nVERSION_ID=13\\n' | replace /etc/os-release
mkdir /usr/local/sbin
program() {{ printf '#!/bin/sh\\n%s\\n' "$2" >/usr/local/sbin/$1; chmod +x /usr/local/sbin/$1; }}
link() {{ ip link add "$1" up type veth peer "$1p"; ip link set "$1p" up; ip address add "$2" dev "$1"; }}
{setup}
exec /usr/sbin/sshd -i -E {folder}/log -f /dev/null -h {folder}/key -o AuthorizedKeysFile=/run/keys "$@"
"""
NO_PYTHON = "program python3 'exit 127'"


class Machines:
    def __init__(self, folder: Path) -> None:
        need("sshd", "ssh-keygen", "ip")
        if os.geteuid() != 0:
            pytest.skip("namespaces with several users need root")
        self.folder, self.config = folder, folder / "ssh_config"
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / "key"], check=True)
        (folder / "known_hosts").write_text(f"* {(folder / 'key.pub').read_text()}")
        self.config.write_text(
            f"IdentityFile {folder}/key\nIdentitiesOnly yes\nUserKnownHostsFile {folder}/known_hosts\n"
            f"ProxyCommand unshare --mount --uts --net sh -e {folder}/%h.sh\n"
        )

    def add(self, name: str, *setup: str, devices: str = "") -> None:
        """`setup` has shell commands, which may use the functions of `START`. The host's address is its name."""
        script = START.format(folder=self.folder, name=name, setup="\n".join(setup), devices=devices)
        (self.folder / f"{name}.sh").write_text(script)


def sudoers(*lines: str) -> str:
    """The command that gives a host this sudoers file."""
    need("sudo")
    return "\n".join(("replace /etc/sudoers <<END", "Defaults fqdn, use_pty, !syslog, !mailerpath", *lines, "END"))
