"""Keeps commands apart from those that an interrupted `apply` has left running on a host."""

from quorate.errors import HostError
from quorate.hosts import CommandFailed, Host, Result

FOLDER = "/run"
LOCKED = 75


async def run_locked(host: Host, name: str, *argv: str, under: tuple[str, ...] = (), timeout: float = 120) -> Result:
    """Runs a command when no other one holds the lock `name`. Waiting and running may take `timeout` seconds each.

    Raises:
        HostError: the lock wasn't released in time, or the command failed.
    """
    path = f"{FOLDER}/quorate-{name}.lock"
    # --close: only flock(1) holds the lock. Otherwise a daemon that LVM starts would keep it.
    lock = ("flock", "--close", "--timeout", f"{timeout:g}", "--conflict-exit-code", str(LOCKED), path)
    result = await host.run(*argv, under=(*lock, *under), timeout=2 * timeout, check=False)
    if result.status == LOCKED:
        raise HostError(
            f"a command of an interrupted `apply` still runs and holds the lock {path}",
            where=host.name,
            todo=f"Wait until it ends (`fuser -v {path}` shows it), then run `quorate apply` again.",
        )
    if result.status != 0:
        raise CommandFailed(host.name, argv, result.status, result.stdout, result.stderr)
    return result
