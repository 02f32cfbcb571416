"""A real MariaDB for a test, with data and a socket of its own."""

import asyncio
import contextlib
import functools
import itertools
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from quorate.hosts import CommandFailed, Result
from quorate.node.shared.mariadb import CLIENT
from tests.ports import free_port
from tests.programs import need

GALERA = "/usr/lib/galera/libgalera_smm.so"
SMALL_LOG = "--innodb-log-file-size=8M"
SMALL_CACHES = ("--innodb-buffer-pool-size=16M", "--aria-pagecache-buffer-size=1M", "--key-buffer-size=1M")

TRANSFER = Path(__file__).parent / "transfer"
"""Has a program for state transfers."""


def galera(port: int, first: int = 0) -> list[str]:
    """The options of a server in a Galera cluster. It waits at this port for others.

    Args:
        port: its own.
        first: that of the server whose cluster it joins. By default it begins a cluster.
    """
    # On a busy machine the first server may answer late. By default, one that joins ends after 30 s.
    provider = f"gmcast.listen_addr=tcp://127.0.0.1:{port};ist.recv_addr=127.0.0.1:{free_port()};gcache.size=1M"
    provider += ";pc.wait_prim_timeout=PT2M"
    return [
        *("--wsrep-on=ON", f"--wsrep-provider={GALERA}", "--binlog-format=ROW", "--wsrep-sst-method=copy"),
        "--wsrep-sync-wait=1",
        *("--wsrep-node-address=127.0.0.1", f"--wsrep-cluster-address=gcomm://127.0.0.1:{first or port}"),
        "--wsrep-auto-increment-control=OFF",  # otherwise, the IDs of new rows depend on the server
        *(() if first else ("--wsrep-new-cluster",)),
        f"--wsrep-provider-options={provider}",
    ]


@dataclass(frozen=True)
class Server:
    """Replaces every host, and runs the client against the server."""

    socket: Path
    now: str = "DEFAULT"
    """The current time for the server, as an SQL expression."""
    name: str = "ctl1"

    async def host(self, _name: str) -> "Server":
        return self

    async def run(
        self,
        *argv: str,
        input: str = "",  # noqa: A002
        check: bool = True,
        under: tuple[str, ...] = (),
        **_: object,
    ) -> Result:
        there = (f"--socket={self.socket}", f"--init-command=SET timestamp = {self.now}")
        lock = itertools.takewhile(lambda word: word != "runuser", under)
        own = [*lock, *(each for word in argv for each in (there if word.startswith("--socket=") else (word,)))]
        done = subprocess.run(own, input=input, capture_output=True, text=True, timeout=60, check=False)  # noqa: ASYNC221
        if check and done.returncode:
            raise CommandFailed("ctl1", argv, done.returncode, done.stdout, done.stderr)
        return Result(done.returncode, done.stdout, done.stderr, 0.0)

    def ask(self, statement: str) -> list[str]:
        return asyncio.run(self.run(*CLIENT, f"--execute={statement}")).stdout.split()


def _installed(*options: str) -> Path:
    """A new data directory, in a temporary folder of pytest."""
    need("mariadb-install-db", "mariadbd", "mariadb")
    data = Path(tempfile.mkdtemp(dir=os.environ.get("TMPDIR"))) / "data"
    # By default, only the system's root may log in as root.
    install = ["mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", SMALL_LOG, *options]
    subprocess.run([*install, f"--datadir={data}"], capture_output=True, timeout=600, check=True)
    return data


_template = functools.cache(_installed)
"""`mariadb-install-db` takes seconds, so each process runs it once."""


def new_data(folder: Path, *options: str) -> Path:
    """Makes a data directory, as `mariadb-install-db` does with these options."""
    return shutil.copytree(_template(*options), folder)


@contextlib.contextmanager
def running(*options: str, port: int = 0, kept: str = "", is_later: bool = False) -> Iterator[Server]:
    """Starts a server, also on a port of the loopback address if given.

    At the end it is killed, and its data deleted. With a folder (`kept`), it stops in an orderly way, and a later one
    continues with the data. For backups, all servers are one installation, except with `is_later`.
    """
    need("mariadb-install-db", "mariadbd", "mariadb")
    with contextlib.nullcontext(kept) if kept else tempfile.TemporaryDirectory() as folder:  # a socket's path is short
        socket = Path(folder) / "socket"
        environment = {"PATH": f"{TRANSFER}:{os.environ['PATH']}", "TMPDIR": folder}
        data = [f"--datadir={folder}/data", *(["--user=root"] if os.geteuid() == 0 else [])]
        if not Path(folder, "data").exists():
            shutil.copytree(_installed() if is_later else _template(), Path(folder, "data"))
        network = [f"--port={port}", "--bind-address=127.0.0.1"] if port else ["--skip-networking"]
        defaults, *others = options or ["--no-defaults"]
        small = [SMALL_LOG, *SMALL_CACHES] if defaults == "--no-defaults" else []
        argv = ["mariadbd", defaults, *small, *others, *data, *network, f"--socket={socket}"]
        server = Server(socket)
        log = Path(folder) / "log"
        with log.open("wb") as errors, subprocess.Popen(argv, env=environment, stderr=errors) as process:
            try:
                deadline = time.monotonic() + 120
                while asyncio.run(server.run(*CLIENT, "--execute=SELECT 1", check=False)).status:
                    assert process.poll() is None, log.read_text(errors="replace")[-4000:]
                    assert time.monotonic() < deadline, log.read_text(errors="replace")[-4000:]
                    time.sleep(0.05)
                yield server
            finally:
                process.terminate() if kept else process.kill()
