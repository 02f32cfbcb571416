"""The failures of connections and commands: one class per cause."""

import shlex
import textwrap

from quorate.errors import HostError

OUTPUT_LINES = 20


class Unreachable(HostError):
    """No SSH daemon answers: refused, no answer in time, no route, or another protocol."""


class KeyRefused(HostError):
    """The SSH daemon accepts none of our keys."""


class HostKeyUnknown(HostError):
    """The host's key is in no known_hosts file. Nothing was sent to the host."""


class HostKeyChanged(HostError):
    """The host's key differs from the one in known_hosts. Nothing was sent to the host."""


class NotRoot(HostError):
    """The login works, but commands don't run as root."""

    def __init__(
        self,
        host: str,
        what: str = "commands don't run as root",
        todo: str = "Log in as root, or as a user whose commands sudo runs as root.",
    ) -> None:
        super().__init__(f"the login works, but {what}", where=host, todo=todo)


class ConnectionLost(HostError):
    """The connection ended while a command ran. The command may have been completed, partly or not at all."""

    def __init__(self, host: str, argv: tuple[str, ...], reason: str) -> None:
        super().__init__(
            f"the connection was lost while `{command_line(argv)}` ran" + (f" ({reason})" if reason else ""),
            where=host,
            means="The command may have been completed, partly or not at all.",
            todo=f"Check that {host} is up, then run the same command again.",
        )


class SessionRefused(HostError):
    """The SSH daemon has no free session on the connection. The command didn't start."""

    def __init__(self, host: str) -> None:
        super().__init__(
            "the login works, but the SSH daemon refuses another session",
            where=host,
            means="A command didn't start.",
            todo=f"Set MaxSessions to 10 or more in the sshd_config of {host}, then run the same command again.",
        )


class PythonMissing(HostError):
    """The host has no python3, which every inspection needs."""


class CommandTimedOut(HostError):
    """A command took too long and was stopped."""

    def __init__(self, host: str, argv: tuple[str, ...], seconds: float) -> None:
        super().__init__(
            f"`{command_line(argv)}` didn't end within {seconds:g} s",
            where=host,
            means="It may have been completed, partly or not at all.",
            todo=f"Check the load of {host}, then run the same command again.",
        )


class AnswerTooLong(HostError):
    """A command wrote more than any command of a healthy host does. Its output was discarded."""

    def __init__(self, host: str, argv: tuple[str, ...], most: int) -> None:
        super().__init__(
            f"`{command_line(argv)}` wrote more than {most // 1024**2} MiB",
            where=host,
            means="The output was discarded. The command may have been completed, partly or not at all.",
            todo=f"Run it on {host} to see what it writes. If nothing explains that, the host may be compromised.",
        )


class CommandFailed(HostError):
    """A command ended with an exit status other than 0."""

    def __init__(self, host: str, argv: tuple[str, ...], status: int, stdout: str, stderr: str) -> None:
        self.status, self.stdout, self.stderr = status, stdout, stderr
        output = last_lines(stderr.strip() or stdout.strip())
        shown = "\n" + textwrap.indent(output, "    ") if output else " and no output"
        super().__init__(f"`{command_line(argv)}` ended with status {status}{shown}", where=host)


def last_lines(text: str, count: int = OUTPUT_LINES) -> str:
    """The end of a command's output, short enough for a message."""
    lines = text.splitlines()
    return "\n".join(lines if len(lines) <= count else ["[...]", *lines[-count:]])


def command_line(argv: tuple[str, ...], width: int = 200) -> str:
    """A command for a message: quoted for a shell, on one line, and shortened."""
    line = " ".join(shlex.join(argv).split())
    return line if len(line) <= width else f"{line[:width]} ..."
