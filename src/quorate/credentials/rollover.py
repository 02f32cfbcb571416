"""The three stages in which a secret changes in the state folder. Each can be repeated after a crash.

    stage    in use   also accepted
    trust    old      new, in NAME.next
    switch   new      old, in NAME.previous
    revoke   new

Invariant: a host at one stage accepts what the hosts at the neighbouring stages use. So a stage begins only when all
hosts have completed the one before.
"""

import enum
from collections.abc import Callable
from pathlib import Path

from quorate.credentials.secrets import replace_file, synchronise, write_new

OTHER, ALL = "other-", "all-"
"""Prefixes among the secrets of a design: the second value to accept, and `derived.all_values`."""


class Stage(enum.IntEnum):
    """A stage of a rotation."""

    TRUST = 1
    SWITCH = 2
    REVOKE = 3


def base(name: str) -> str:
    """The name of a secret without those prefixes."""
    return name.removeprefix(OTHER).removeprefix(ALL)


def beside(path: Path) -> tuple[Path, Path]:
    """The files for the next and the previous value."""
    return path.with_name(f"{path.name}.next"), path.with_name(f"{path.name}.previous")


def other(path: Path) -> Path:
    """The file with the second value to accept. Outside of a rotation, it is the secret's own."""
    return next((each for each in beside(path) if each.exists()), path)


def roll(path: Path, stage: Stage, make: Callable[[], bytes]) -> None:
    """Takes a file to a stage. Raises OSError."""
    coming, previous = beside(path)
    if stage is Stage.TRUST and not coming.exists():
        replace_file(coming, make())
    if stage is Stage.SWITCH and coming.exists():
        write_new(previous, path.read_bytes())
        coming.replace(path)
    if stage is Stage.REVOKE:
        previous.unlink(missing_ok=True)
    synchronise(path.parent)
