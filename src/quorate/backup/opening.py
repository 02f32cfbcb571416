"""The place for backups that a command uses: `--to` or `--from`, else that of the cluster file."""

import shlex
import shutil
from pathlib import Path

from cryptography.hazmat.primitives import serialization

from quorate.backup.folders import Folder
from quorate.backup.remotes import Remote
from quorate.backup.targets import Target
from quorate.cluster.keys import backup_places
from quorate.cluster.keys.backup_places import Place
from quorate.credentials.secrets import Secrets
from quorate.errors import InputError
from quorate.node.backups import rclone
from quorate.node.backups.targets import Url
from quorate.services.blocks import backup_target
from quorate.services.blocks.backup_target import SSH_HOSTS, SSH_KEY
from quorate.site import Site


def open_target(site: Site, written: str | None = None) -> Target:
    """Reads the credentials, but connects to nothing. With a lab, another machine is one in the lab's network: its
    address may belong to a stranger elsewhere.

    Raises InputError, Refused.
    """
    database = site.cluster.services.database
    own = database.backup if database else None
    to = written or (own.to if own else str(site.folder / "backups"))
    if not to.startswith(("ssh:", "s3:")) and "://" not in to:
        return Folder(Path(to).absolute())
    try:
        place = backup_places.parse(to)
    except ValueError as error:
        todo = f"For example {backup_places.EXAMPLES}."
        raise InputError(f"`{to}` {error}", where="--to or --from", todo=todo) from None
    secrets = site.secrets
    options = backup_target.options(place, own.endpoint if own else None, own.region if own else None)
    for option, secret in backup_target.secrets(place).items():
        options[option] = _credential(secrets, secret)
    if place.kind == "ssh":
        _require_ssh_files(secrets, place)
    if not shutil.which("rclone"):
        todo = "Install it, for example: apt-get install rclone"
        raise InputError("this target needs rclone on this machine", where=to, todo=todo)
    site.enter()
    environment = rclone.environment(options, str(secrets.folder.absolute()))
    return Remote(Url(to), place.path, environment, lambda reason: _hint(secrets, place, reason))


def _credential(secrets: Secrets, name: str) -> str:
    if not secrets.path(name).exists():
        what, todo = "this part of the access key for S3 is missing", "Write it to this file, with mode 0600."
        raise InputError(what, where=str(secrets.path(name)), todo=todo)
    return secrets.read(name).decode()


def _require_ssh_files(secrets: Secrets, place: Place) -> None:
    """The key is created here, but only the user can say which machine is the right one."""
    secrets.create([SSH_KEY])
    secrets.read(SSH_KEY)
    hosts = secrets.folder / SSH_HOSTS
    if not hosts.exists():
        file = shlex.quote(str(hosts))
        raise InputError(
            f"the host keys of {place.host} are missing",
            where=str(hosts),
            means="Another machine could pretend to be this one.",
            todo=f"Run `ssh-keyscan -p {place.port} {place.host} > {file}`. Then compare the fingerprints with "
            f"those on that machine: `ssh-keygen -l -f {file}`.",
        )


def _hint(secrets: Secrets, place: Place, reason: str) -> str:
    """What to do about a message of rclone."""
    if "unable to authenticate" in reason:
        return f"On {place.host}, append this line to `~/.ssh/authorized_keys` of {place.user}: {_public(secrets)}"
    if "knownhosts:" in reason:
        return (
            f"{place.host} has another host key than in {secrets.folder / SSH_HOSTS}. If its keys were changed, delete "
            "that file and run the command again. Otherwise another machine may pretend to be this one."
        )
    return ""


def _public(secrets: Secrets) -> str:
    key = serialization.load_ssh_private_key(secrets.read(SSH_KEY) + b"\n", None)
    form = serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH
    return key.public_key().public_bytes(*form).decode()
