"""Commands of a user other than root: they run through sudo(8), with the environment of a login as root.

sudo shares stderr and the exit status with its command. A mark on stderr shows where the command begins: what comes
before it is sudo's, such as "unable to resolve host". Without the mark the command didn't run, and the status 1 must
not count as its answer.
"""

import shlex

from quorate.hosts.errors import NotRoot

MARK = "quorate-as-root"
AS_ROOT = (
    'export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin SSH_CONNECTION="$1"; shift; '
    f'cd; umask 022; echo {MARK} >&2; exec "$@"'
)
PREFIX = f'sudo -n -H -- sh -c {shlex.quote(AS_ROOT)} sh "$SSH_CONNECTION" '
"""Comes before a command line. It is outside of timeout(1), because only root can stop root's commands."""


def command_stderr(host: str, user: str, status: int, stderr: bytes) -> bytes:
    """What the command itself wrote to stderr. Raises NotRoot if sudo didn't start it."""
    _, started, own = stderr.partition(f"{MARK}\n".encode())
    if started:
        return own
    lines = stderr.decode(errors="replace").strip().splitlines()
    said = " ".join(line for line in lines[-3:] if "unable to resolve" not in line)
    rule, first = f"{user} ALL=(root) NOPASSWD: ALL", ""
    if status == 127:
        what, first = f"sudo isn't installed, and the user {user} needs it", "run `apt-get install sudo`, and "
    elif "password is required" in said:  # sudo tells only authenticated users that they have no permission
        what = f"sudo wants a password from the user {user}, or doesn't permit this user"
    elif "must have a tty" in said:
        what, rule = f"sudo wants a terminal for the user {user}", f"Defaults:{user} !requiretty"
    else:
        what = f"sudo doesn't run commands for the user {user}: {said or f'status {status}'}"
    raise NotRoot(
        host, what, f"As root on this host, {first}add this line with `visudo /etc/sudoers.d/quorate`: {rule}"
    )
