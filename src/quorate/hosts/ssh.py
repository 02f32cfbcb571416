"""Hosts over SSH: one connection each, to run commands, write files and run the programs of `node/`."""

import asyncio
import base64
import contextlib
import json
import shlex
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Self

import asyncssh

from quorate import node
from quorate.hosts import sudo
from quorate.hosts.connecting import Endpoint, connect
from quorate.hosts.errors import (
    AnswerTooLong,
    CommandFailed,
    CommandTimedOut,
    ConnectionLost,
    NotRoot,
    PythonMissing,
    SessionRefused,
)

# The host stops commands that take too long: sshd doesn't forward signals to root's commands, and this side may be down
# by then. timeout(1) returns 124 after it has stopped the command, and 137 if it needed SIGKILL.
BOUNDED = ("timeout", "--kill-after=5")
TIMED_OUT = (124, 137)
GRACE = 10.0
LONGEST_ANSWER = 256 * 1024**2
"""Bytes that a command may write. The longest answers have the journal of a failed drill."""
PIECE = 1 << 18
SESSIONS = 8  # sshd_config(5), MaxSessions: 10 by default
SESSION_ATTEMPTS = 50
SESSION_PAUSE = 0.1  # all pauses together stay within GRACE
NO_FREE_SESSION = (asyncssh.OPEN_CONNECT_FAILED, asyncssh.OPEN_ADMINISTRATIVELY_PROHIBITED)  # differs by version
JUMPS = 8  # logins at a time through a jump host. MaxStartups: from 10 on, it drops some

# Reads the program's length and the program, which then reads the request. This takes one round trip, and no process
# list shows the program or the request.
RUN_PROGRAM = (
    "import sys; i = sys.stdin.buffer; "
    "exec(compile(i.read(int(i.readline())), 'quorate', 'exec'), {'__name__': '__main__'})"
)


@dataclass(frozen=True)
class Result:
    """The result of a command. `status` is negative if a signal ended it."""

    status: int
    stdout: str
    stderr: str
    seconds: float


@dataclass(frozen=True)
class NewFile:
    """A file to write."""

    path: str
    content: bytes = field(repr=False)
    mode: int = 0o644
    owner: str = "root"
    group: str = "root"


class Host:
    """A connected host. Every method raises `ConnectionLost` if the connection ends."""

    def __init__(self, name: str, connection: asyncssh.SSHClientConnection) -> None:
        self.name = name
        self._connection = connection
        self._sessions = asyncio.Semaphore(SESSIONS)
        self._through_sudo = False

    @property
    def user(self) -> str:
        """The user who has logged in."""
        return str(self._connection.get_extra_info("username"))

    @property
    def connected(self) -> bool:
        """The connection is open, as far as this side knows."""
        return not self._connection.is_closed()

    async def _become_root(self) -> None:
        """Uses sudo from now on, unless the user is root. Raises NotRoot if sudo doesn't work."""
        if self.user == "root":
            return
        self._through_sudo = True
        try:
            await self.run("true")
        except NotRoot:
            self._through_sudo = False
            if (await self.run("id", "-u", check=False)).stdout.split()[-1:] != ["0"]:  # root by another name
                raise

    async def _start(self, argv: tuple[str, ...], timeout: float) -> "asyncssh.SSHClientProcess[bytes]":
        """Starts a command as root. Raises SessionRefused.

        A busy sshd still counts closed sessions when it reads the next request, and refuses it. Nothing has run then,
        so another attempt is safe.
        """
        command = (sudo.PREFIX if self._through_sudo else "") + shlex.join((*BOUNDED, f"{timeout:g}", *argv))
        for _ in range(SESSION_ATTEMPTS):
            try:
                return await self._connection.create_process(command, encoding=None)
            except asyncssh.ChannelOpenError as error:
                if error.code not in NO_FREE_SESSION or not self.connected:
                    raise
            await asyncio.sleep(SESSION_PAUSE)
        raise SessionRefused(self.name)

    def _command_stderr(self, status: int, stderr: bytes) -> bytes:
        """Leaves out the messages of sudo. Raises NotRoot."""
        return sudo.command_stderr(self.name, self.user, status, stderr) if self._through_sudo else stderr

    async def run(
        self,
        *argv: str,
        input: bytes | str | None = None,  # noqa: A002 (named as in subprocess.run)
        timeout: float = 60,
        check: bool = True,
        under: tuple[str, ...] = (),
    ) -> Result:
        """Runs a command, given as its argument list.

        `under` is a command that runs it, such as flock(1) or env(1). Error messages don't show it.

        Raises:
            CommandFailed: the exit status isn't 0, and `check` is true.
            CommandTimedOut: the command took longer than `timeout` seconds.
            AnswerTooLong: the command wrote more than `LONGEST_ANSWER`.
            ConnectionLost: the connection ended first.
        """
        content = input.encode() if isinstance(input, str) else input or b""
        result = await self._run((*under, *argv), argv, content, timeout)
        if check and result.status != 0:
            raise CommandFailed(self.name, argv, result.status, result.stdout, result.stderr)
        return result

    async def _run(self, argv: tuple[str, ...], shown: tuple[str, ...], content: bytes, timeout: float) -> Result:
        """Runs `argv`. Error messages show the shorter `shown` instead."""
        start = time.monotonic()
        try:
            async with self._sessions, asyncio.timeout(timeout + GRACE):
                process = await self._start(argv, timeout)
                try:
                    # A command may end before it reads its input, for example without python3. Its status shows why.
                    with contextlib.suppress(BrokenPipeError):
                        process.stdin.write(content)
                        process.stdin.write_eof()
                    stdout, stderr = await outputs(process, self.name, shown)
                finally:
                    process.close()
        except TimeoutError:
            raise CommandTimedOut(self.name, shown, timeout) from None
        except (asyncssh.Error, OSError) as error:
            raise ConnectionLost(self.name, shown, str(error)) from None
        if (status := process.returncode) is None:  # the channel closed without an exit status
            raise ConnectionLost(self.name, shown, "no exit status received")
        seconds = time.monotonic() - start
        if status in TIMED_OUT and seconds >= timeout:
            raise CommandTimedOut(self.name, shown, timeout)
        stderr = self._command_stderr(status, stderr)
        return Result(status, stdout.decode(errors="replace"), stderr.decode(errors="replace"), seconds)

    async def put(
        self, path: str, content: bytes, *, mode: int = 0o644, owner: str = "root", group: str = "root"
    ) -> None:
        """Replaces a file atomically and durably. Readers see the old or the new content, also after a power failure.

        The content is sent over stdin only. Missing folders are created. Links are followed only where root alone can
        make them (`quorate.node.shared.files`).
        """
        await self.put_all([NewFile(path, content, mode, owner, group)])

    async def put_all(self, files: Sequence[NewFile]) -> None:
        """Replaces files like `put`, one after another, in a single transfer."""
        request = [{**vars(file), "content": base64.b64encode(file.content).decode()} for file in files]
        shown = ("put", files[0].path) if len(files) == 1 else ("put", str(len(files)), "files")
        await self._program(node.program("shared/files"), request, shown, 60)

    async def python(self, program: str, request: object, *, timeout: float = 60) -> Any:
        """Runs a program of `node/`, given as text, with a JSON request on stdin. Returns its JSON answer.

        Raises:
            PythonMissing: the host has no python3.
            CommandFailed: the program failed.
        """
        return await self._program(program, request, ("python3", "-"), timeout)

    async def _program(self, program: str, request: object, shown: tuple[str, ...], timeout: float) -> Any:
        source = program.encode()
        content = b"%d\n%s%s" % (len(source), source, json.dumps(request).encode())
        # -I -S: ignores the host's Python environment, and starts faster.
        result = await self._run(("python3", "-I", "-S", "-c", RUN_PROGRAM), shown, content, timeout)
        if result.status == 127 or "ModuleNotFoundError" in result.stderr:  # python3-minimal lacks half of it
            raise PythonMissing(
                "python3 isn't installed", where=self.name, todo=f"On {self.name}: apt-get install python3"
            )
        if result.status != 0:
            raise CommandFailed(self.name, shown, result.status, result.stdout, result.stderr)
        try:
            # Only the last line: a shell's start-up file may have printed something before it.
            return json.loads(result.stdout.strip().rpartition("\n")[2])
        except ValueError:
            raise CommandFailed(self.name, shown, 0, "", f"no JSON answer: {result.stdout!r}") from None


async def outputs(
    process: "asyncssh.SSHClientProcess[bytes]", host: str, shown: tuple[str, ...]
) -> tuple[bytes, bytes]:
    """Everything that a process still writes to stdout and stderr, until its end. Raises AnswerTooLong."""
    left = LONGEST_ANSWER

    async def read(stream: "asyncssh.SSHReader[bytes]") -> bytes:
        nonlocal left
        pieces = []
        while piece := await stream.read(PIECE):
            left -= len(piece)
            if left < 0:
                raise AnswerTooLong(host, shown, LONGEST_ANSWER)
            pieces.append(piece)
        return b"".join(pieces)

    stdout, stderr = await asyncio.gather(read(process.stdout), read(process.stderr))
    await process.wait_closed()
    return stdout, stderr


class Hosts:
    """All hosts of a site. A connection is opened when it is first needed, reused, and reopened after a loss."""

    def __init__(self, endpoints: Iterable[Endpoint], ssh_config: Path | None = None) -> None:
        self._endpoints = {endpoint.name: endpoint for endpoint in endpoints}
        self._ssh_config = ssh_config
        self._connected: dict[str, Host] = {}
        self._locks = {name: asyncio.Lock() for name in self._endpoints}
        self._jumps = asyncio.Semaphore(JUMPS)

    def beside(self, endpoint: Endpoint) -> "Hosts":
        """Another host, with the same user and SSH configuration."""
        return Hosts([replace(endpoint, user=self.user)], self._ssh_config)

    @property
    def user(self) -> str:
        """The user for further hosts: that of the first one."""
        return next((endpoint.user for endpoint in self._endpoints.values()), Endpoint.user)

    @property
    def names(self) -> tuple[str, ...]:
        """The names in their original order."""
        return tuple(self._endpoints)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        for host in self._connected.values():
            host._connection.abort()  # closing it properly would wait for hosts without power
        self._connected.clear()

    @contextlib.contextmanager
    def briefly(self, name: str) -> Iterator[None]:
        """Closes the connection to a host at the end, unless it had one before."""
        is_new = name not in self._connected
        try:
            yield
        finally:
            if is_new and (host := self._connected.pop(name, None)):
                host._connection.abort()

    async def host(self, name: str) -> Host:
        """The connected host with this name.

        Raises:
            Unreachable, KeyRefused, HostKeyUnknown, HostKeyChanged, NotRoot: all are a `HostError`.
        """
        async with self._locks[name]:
            host = self._connected.get(name)
            if host is None or not host.connected:
                host = Host(name, await connect(self._endpoints[name], self._ssh_config, self._jumps))
                try:
                    await host._become_root()
                except BaseException:
                    host._connection.abort()
                    raise
                self._connected[name] = host
            return host
