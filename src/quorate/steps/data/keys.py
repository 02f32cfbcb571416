"""Key repositories of Identity: folders of numbered keys, the same on all hosts. `credentials.keyring` has the rules.

`apply` fills an empty folder and adds missing keys. That only lets a host accept more tokens. If a folder has other
keys than the operator's copy, `apply` stops: valid tokens may depend on them.
"""

import enum
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate import node
from quorate.credentials.keyring import KeyRing, fingerprint
from quorate.hosts import Hosts
from quorate.hosts.facts import KeysState, Request
from quorate.progress import Say
from quorate.services.parts import KeyRepository
from quorate.steps.obstacle import Obstacle
from quorate.steps.step import Phase, View

FOLDER_MODE, KEY_MODE = 0o700, 0o400


class Comparison(enum.Enum):
    """The keys of a host compared with the operator's copy."""

    EQUAL = "as it should be"
    LACKING = "lacks keys"
    BEHIND = "before a rotation that hasn't ended"
    AHEAD = "in a rotation that hasn't ended"
    OTHER = "other keys"


def compare(ring: KeyRing, state: KeysState | None) -> Comparison:
    """Compares the keys by hash. Pure."""
    has = {number: key.sha256 for number, key in state.keys.items()} if state else {}
    wanted = ring.hashes()
    if has == wanted:
        return Comparison.EQUAL
    if has.items() <= wanted.items():
        return Comparison.LACKING
    if has == ring.promoted().hashes():
        return Comparison.AHEAD
    return Comparison.BEHIND if ring.follows(has) else Comparison.OTHER


def requests(repository: KeyRepository) -> dict[str, Request]:
    """The facts that are needed about a repository, by host."""
    return dict.fromkeys(repository.hosts, Request(keys=frozenset({repository.path})))


async def change(
    hosts: Hosts, host: str, repository: KeyRepository, write: Mapping[int, str], remove: Iterable[int] = ()
) -> None:
    """Writes and removes keys on a host. The keys are sent over stdin only."""
    owner, _, group = repository.owner.partition(":")
    request = {
        "path": repository.path,
        "owner": owner,
        "group": group,
        "write": {str(number): key for number, key in write.items()},
        "remove": sorted(remove),
    }
    await (await hosts.host(host)).python(node.program("tasks/keys"), request)


@dataclass(frozen=True)
class WriteKeys:
    """The keys of one repository on one host."""

    host: str
    repository: KeyRepository
    ring: KeyRing = field(repr=False)
    phase: ClassVar[Phase] = Phase.FILES

    @property
    def title(self) -> str:
        return f"write the keys in {self.repository.path}"

    def requests(self) -> Mapping[str, Request]:
        """The repository's folder on this host."""
        return {self.host: requests(self.repository)[self.host]}

    def differs(self, view: View) -> str | None:
        """Missing keys, or wrong owners and modes. Other differences are obstacles."""
        state = view[self.host].keys.get(self.repository.path)
        found = compare(self.ring, state)
        if found is Comparison.LACKING:
            missing = sorted(set(self.ring.keys) - set(state.keys if state else ()))
            return f"missing keys: {', '.join(map(str, missing))}"
        if state is None or found is not Comparison.EQUAL:
            return None
        modes = {(f"{key.owner}:{key.group}", key.mode) for key in state.keys.values()}
        if modes != {(self.repository.owner, KEY_MODE)}:
            return f"some keys aren't {self.repository.owner} {KEY_MODE:04o}"
        if (f"{state.owner}:{state.group}", state.mode) != (self.repository.owner, FOLDER_MODE):
            return f"the folder is {state.owner}:{state.group} {state.mode:04o}"
        return None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes all keys, the primary key last."""
        await change(hosts, self.host, self.repository, self.ring.keys)


def obstacles(steps: Iterable[WriteKeys], view: View) -> Iterator[Obstacle]:
    """The hosts whose keys differ from the operator's copy."""
    for step in steps:
        state = view[step.host].keys.get(step.repository.path)
        match compare(step.ring, state):
            case Comparison.EQUAL | Comparison.LACKING:
                continue
            case Comparison.AHEAD | Comparison.BEHIND:
                yield Obstacle(
                    step.host,
                    f"the rotation of the keys in {step.repository.path} was interrupted",
                    "Run `quorate keys rotate` to complete it.",
                )
            case Comparison.OTHER:
                yield Obstacle(
                    step.host,
                    f"{step.repository.path} contains {_list(state)}, but the secret {step.repository.secret} contains "
                    f"{_shown(step.ring.hashes())}",
                    "`quorate keys show` compares all hosts. If this host has the right keys, copy them into the "
                    "secret. If no token or credential depends on them, delete that folder on the host.",
                )


def _list(state: KeysState | None) -> str:
    return _shown({number: key.sha256 for number, key in state.keys.items()}) if state else "no keys"


def _shown(hashes: Mapping[int, str]) -> str:
    return ", ".join(f"{number} ({fingerprint(hashes[number])})" for number in sorted(hashes)) or "no keys"
