"""The rotation in progress, and its files in the state folder.

The record names a stage before any file changes for it. So the next run repeats an interrupted stage.
"""

from dataclasses import dataclass

from pydantic import TypeAdapter

from quorate.credentials import internal, rollover
from quorate.credentials.records import Record
from quorate.credentials.rollover import Stage
from quorate.credentials.secrets import maker, new_ssh_key, write_new
from quorate.errors import InputError
from quorate.site import Site

KEPT = ("backup-key", "key-manager-key", "orchestration-key", "keys-identity-credentials")
"""Older backups need the old values of these."""


@dataclass(frozen=True)
class Rotation:
    """The secrets, and the first stage that isn't complete on all hosts."""

    names: tuple[str, ...]
    stage: Stage = Stage.TRUST


def record(site: Site) -> Record[Rotation]:
    """It exists only during a rotation."""
    repair = 'Correct it. Example: {"names": ["sql-image"], "stage": 2}. docs/secrets.md describes the stages.'
    return Record(site.folder / "rotation.json", TypeAdapter(Rotation), repair)


def prepare(site: Site, rotation: Rotation) -> None:
    """Takes the state folder to a stage. Raises InputError, Refused."""
    record(site).write(rotation)
    try:
        for name in rotation.names:
            _roll(site, name, rotation.stage)
    except OSError as error:
        raise InputError(
            f"can't replace a secret: {error.strerror}", where=str(error.filename or site.folder)
        ) from None


def _roll(site: Site, name: str, stage: Stage) -> None:
    if name.startswith(internal.SSH):
        site.secret(name)  # creates a missing one
        rollover.roll(site.internal_authority.folder / name.removeprefix(internal.PREFIX), stage, new_ssh_key)
    elif site.issuer(name):
        if authority := site.authorities.get(name.removesuffix("ca")):  # its hosts may have left in the meantime
            site.secret(name)
            authority.roll(stage)
    elif make := maker(name):
        path = site.secrets.path(name)
        _, previous = rollover.beside(path)
        if name in KEPT and stage is Stage.SWITCH and not previous.exists():
            site.secrets.retire(name, site.secrets.read(name))
        if stage is Stage.REVOKE or all(name != each.secret for each in site.design.keys):
            rollover.roll(path, stage, make)
        elif stage is Stage.SWITCH:  # a key repository has its own stages
            write_new(previous, path.read_bytes())
