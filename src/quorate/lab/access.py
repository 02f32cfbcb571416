"""SSH access to the machines: the operator's key, the machines' host keys, and the configuration for the SSH client."""

import contextlib
import shlex
import socket
from pathlib import Path

from quorate.lab import seed
from quorate.lab.command import run
from quorate.lab.network import Namespace
from quorate.lab.spec import LabSpec


def write(spec: LabSpec, folder: Path, config: Path, namespace: Namespace) -> None:
    """Writes the machines' seeds, which contain the public key, and the client's files. Existing keys stay.

    Args:
        spec: the lab.
        folder: the lab's folder, for the keys.
        config: the configuration file, ssh_config(5).
        namespace: the lab's network.
    """
    key, known_hosts = folder / "ssh_key", folder / "known_hosts"
    if not key.exists():
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "quorate-lab", "-f", key)
    public = key.with_suffix(".pub").read_text()
    known, hosts = "", ""
    user = "" if spec.user else "  User root\n"  # it would have priority over that of the cluster file
    for machine in spec.machines:
        host_key = seed.write(spec, machine.name, folder / machine.name, public)
        known += f"{machine.name} {host_key}\n"
        hosts += f"Host {machine.name}\n  HostName {spec.lab_address(machine.name)}\n"
        hosts += f'  HostKeyAlias {machine.name}\n{user}  IdentityFile "{key}"\n  IdentitiesOnly yes\n'
        hosts += f'  UserKnownHostsFile "{known_hosts}"\n  StrictHostKeyChecking yes\n'
        # A machine that loses its power closes no connection: without these options, a session to it would never end.
        hosts += "  ConnectTimeout 10\n  ServerAliveInterval 3\n  ServerAliveCountMax 3\n\n"
    known_hosts.write_text(known)
    config.write_text(hosts + _from_outside(config, namespace))


def _from_outside(config: Path, namespace: Namespace) -> str:
    """A client outside the lab's network goes through a second one inside. Its own network has other hosts."""
    inner = shlex.join(map(str, namespace.argv("ssh", "-F", config, "-W", "127.0.0.1:22"))).replace("%", "%%")
    return f'Match exec "test ! /proc/self/ns/net -ef {namespace.path}"\n  ProxyCommand {inner} -l %r %n\n'


def is_answering(address: str) -> bool:
    """Whether an SSH daemon sends its greeting. An open port alone doesn't count."""
    with contextlib.suppress(OSError), socket.create_connection((address, 22), timeout=1) as connection:
        return connection.recv(4) == b"SSH-"
    return False
