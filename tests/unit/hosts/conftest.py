"""A real sshd on 127.0.0.1 with its own keys, run by the current user."""

import contextlib
import getpass
import os
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from tests.ports import free_port
from tests.programs import need


@dataclass
class Sshd:
    """A running sshd, and an ssh_config that reaches it as the host `node`."""

    folder: Path
    port: int
    process: subprocess.Popen[bytes]

    @property
    def ssh_config(self) -> Path:
        return self.folder / "ssh_config"

    @property
    def known_hosts(self) -> Path:
        return self.folder / "known_hosts"

    def configure(self, *, identity: str = "user", port: int | None = None) -> Path:
        self.ssh_config.write_text(
            f"Host node\n  HostName 127.0.0.1\n  Port {port or self.port}\n  User {getpass.getuser()}\n"
            f"  IdentityFile {self.folder / identity}\n  IdentitiesOnly yes\n"
            f"  UserKnownHostsFile {self.known_hosts}\n"
        )
        return self.ssh_config

    def trust(self, key: str = "host") -> None:
        public = (self.folder / f"{key}.pub").read_text()
        self.known_hosts.write_text(f"[127.0.0.1]:{self.port} {public}")


@pytest.fixture(scope="session")
def sshd(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Sshd]:
    with running(tmp_path_factory.mktemp("sshd")) as server:
        yield server


@contextlib.contextmanager
def running(folder: Path, *settings: str) -> Iterator[Sshd]:
    """Starts an sshd with new keys, and with further lines of sshd_config."""
    need("sshd", "ssh-keygen")
    for name in ("host", "other-host", "user", "stranger"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", folder / name], check=True)
    shutil.copy(folder / "user.pub", folder / "authorized_keys")
    port = free_port()
    (folder / "sshd_config").write_text(
        f"Port {port}\nListenAddress 127.0.0.1\nHostKey {folder / 'host'}\nPidFile none\n"
        f"AuthorizedKeysFile {folder / 'authorized_keys'}\nStrictModes no\nUsePAM no\n"
        "PasswordAuthentication no\nKbdInteractiveAuthentication no\nSubsystem sftp internal-sftp\n"
    )
    variables = f"HOME={folder}"  # bash would read the user's .bashrc for each command, which can take a second
    if os.geteuid() == 0:
        Path("/run/sshd").mkdir(mode=0o755, exist_ok=True)  # sshd needs it as root
    else:  # a contributor's commands run without privileges
        (folder / "sudo").write_text('#!/bin/sh\nwhile [ "$1" != -- ]; do shift; done\nshift\nexec "$@"\n')
        (folder / "sudo").chmod(0o755)
        variables += f" PATH={folder}:/usr/bin:/bin"
    with (folder / "sshd_config").open("a") as config:
        config.writelines(f"{line}\n" for line in (f"SetEnv {variables}", *settings))
    log = folder / "log"
    argv = [str(shutil.which("sshd")), "-D", "-e", "-f", str(folder / "sshd_config")]  # sshd needs its own full path
    argv.append("-r")  # no second start of the program for each connection
    with log.open("wb") as output:
        process = subprocess.Popen(argv, stderr=output)
    try:
        wait_until_listening(port, process, log)
        yield Sshd(folder, port, process)
    finally:
        process.terminate()
        process.wait()


def wait_until_listening(port: int, process: subprocess.Popen[bytes], log: Path, seconds: float = 10) -> None:
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline and process.poll() is None:
        with socket.socket() as attempt:
            if attempt.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.02)
    raise AssertionError(f"the server didn't start: {log.read_text()}")
