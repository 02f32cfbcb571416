"""Rotates a key repository on all hosts. Every host can read every token at any time.

    1  check by hash that all hosts have the operator's keys, and therefore the staged key
    2  promote the staged key, one host after another   (all hosts can read tokens of the old and the new primary key)
    3  check that all hosts have promoted it
    4  add a new staged key to the operator's copy, atomically
    5  send it to the hosts, and remove expired keys    (the new key doesn't make tokens yet)
    6  check that all hosts have the operator's keys

After an interruption, run it again. The operator's copy and the keys of the hosts show how far the rotation went.
Before step 4 the hosts are at most one promotion ahead of the copy, and a promotion needs no new key. After step 4 they
are at most one step behind.

A key is removed only after its last token has expired. That is known from the time at which its successor was written.
Until then it is kept, even if the repository then has more keys than configured.
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from quorate.credentials.keyring import STAGED, KeyRing, new_key
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import HostState, KeysState
from quorate.hosts.inspection import inspect_hosts
from quorate.progress import Say
from quorate.services.blocks.node_programs import as_user
from quorate.services.identity import ROTATION
from quorate.services.parts import KeyRepository
from quorate.steps.data import keys
from quorate.steps.data.keys import Comparison
from quorate.steps.obstacle import Obstructed

MIGRATE_TIMEOUT = 900.0
CREDENTIALS = "identity-credentials"
MIGRATE = ("keystone-manage", "credential_migrate")
"""Encrypts credentials with the primary key that still use older keys. It checks each credential first."""

View = Mapping[str, KeysState | None]


@dataclass(frozen=True)
class Rotated:
    """The result of a rotation."""

    ring: KeyRing
    resumed: bool
    """It completed an interrupted rotation and didn't start another."""
    removed: tuple[int, ...]


async def inspect_repository(hosts: Hosts, repository: KeyRepository) -> dict[str, KeysState | None]:
    """The hashes of the keys on every host. Raises the first HostError."""
    answers = await inspect_hosts(hosts, keys.requests(repository))
    for answer in answers.values():
        if isinstance(answer, HostError):
            raise answer
    return {name: answer.keys.get(repository.path) for name, answer in answers.items() if isinstance(answer, HostState)}


async def rotate(
    hosts: Hosts, repository: KeyRepository, ring: KeyRing, save: Callable[[KeyRing], None], now: float, say: Say
) -> Rotated:
    """Rotates once, or completes an interrupted rotation. `save` replaces the operator's copy.

    Raises:
        HostError: a host can't be reached. All hosts must take part.
        Refused: a host has keys that are neither the operator's nor from a rotation of them.
    """
    view = await inspect_repository(hosts, repository)
    comparisons = {name: keys.compare(ring, found) for name, found in view.items()}
    _must_be_ours(repository, ring, view, comparisons)
    if Comparison.BEHIND in comparisons.values():
        say("completing an interrupted rotation")
        removed = await _distribute(hosts, repository, ring, view, say)
        return Rotated(ring, True, removed)

    promoted = ring.promoted()
    for name, found in comparisons.items():
        if found is Comparison.EQUAL:
            await keys.change(hosts, name, repository, {promoted.primary: promoted.keys[promoted.primary]})
            say(f"{name}: key {promoted.primary} is the primary")
    view = await _verified(hosts, repository, promoted)
    if repository.name == CREDENTIALS:
        host = await hosts.host(repository.hosts[0])
        await host.run(*as_user("keystone", repository.release), *MIGRATE, timeout=MIGRATE_TIMEOUT)
        say(f"{host.name}: credentials are now encrypted with key {promoted.primary}")

    old = expendable(promoted, repository.max_keys, view.values(), now, repository.lifetime)
    following = promoted.staged(new_key(), without=old)
    save(following)
    removed = await _distribute(hosts, repository, following, view, say)
    return Rotated(following, False, removed)


async def revoke(
    hosts: Hosts, repository: KeyRepository, ring: KeyRing, save: Callable[[KeyRing], None], say: Say
) -> KeyRing:
    """Replaces all keys on all hosts at the same time, so that every token becomes invalid. Returns the new keys.

    For keys that may have leaked: who has one can make tokens of any user, and a rotation keeps it for days. An
    unreachable host delays no other. The hosts' own keys don't matter, so a new run completes an interrupted one.

    Raises:
        HostError: some hosts still have old keys. If no host can be reached, nothing has changed.
    """
    found = await inspect_hosts(hosts, keys.requests(repository))
    states = {name: each.keys.get(repository.path) for name, each in found.items() if isinstance(each, HostState)}
    if not states:
        raise next(each for each in found.values() if isinstance(each, HostError))
    # Above all old numbers, so that each host uses the new key as soon as it has it.
    numbers = [ring.primary, *(number for state in states.values() if state for number in state.keys)]
    fresh = KeyRing({STAGED: new_key(), max(numbers) + 1: new_key()})
    save(fresh)

    async def replace(name: str, old: Iterable[int]) -> HostError | None:
        try:
            await keys.change(hosts, name, repository, fresh.keys, set(old) - set(fresh.keys))
        except HostError as error:
            return error
        say(f"{name}: all keys are new")
        return None

    done = await asyncio.gather(*(replace(name, state.keys if state else ()) for name, state in states.items()))
    errors = {name: each for name, each in found.items() if isinstance(each, HostError)}
    errors |= {name: error for name, error in zip(states, done, strict=True) if error}
    if errors:
        raise HostError(
            f"old keys may still be in {repository.path}: {'; '.join(error.what for error in errors.values())}",
            where=" and ".join(errors),
            means="These hosts accept tokens that were made with the old keys. All other hosts have new keys.",
            todo="Stop Keystone there or keep the host off. When it can be reached, run `quorate keys revoke` again.",
        )
    return fresh


def expendable(ring: KeyRing, most: int, state: Iterable[KeysState | None], now: float, lifetime: int = 0) -> list[int]:
    """The keys beyond `most` that no valid token can depend on, known from the time at which their successor was
    written.
    """
    folders = [found.keys for found in state if found]
    numbers = sorted(ring.keys)

    def superseded(number: int) -> float:
        successor = numbers[numbers.index(number) + 1]
        # A reinstalled host has written all its keys later.
        return min(folder[successor].written for folder in folders)

    return [number for number in ring.oldest(most) if folders and superseded(number) <= now - max(lifetime, ROTATION)]


async def _distribute(hosts: Hosts, repository: KeyRepository, ring: KeyRing, view: View, say: Say) -> tuple[int, ...]:
    """Step 5 on every host that needs it, then step 6."""
    removed_keys: set[int] = set()
    for name, found in view.items():
        if found is None or keys.compare(ring, found) is Comparison.EQUAL:
            continue
        old = set(found.keys) - set(ring.keys)
        await keys.change(hosts, name, repository, {STAGED: ring.keys[STAGED]}, old)
        removed_keys |= old
        say(f"{name}: staged a new key{f', removed key {_list(old)}' if old else ''}")
    await _verified(hosts, repository, ring)
    return tuple(sorted(removed_keys))


async def _verified(hosts: Hosts, repository: KeyRepository, ring: KeyRing) -> dict[str, KeysState | None]:
    view = await inspect_repository(hosts, repository)
    wrong = [name for name, found in view.items() if keys.compare(ring, found) is not Comparison.EQUAL]
    if wrong:
        raise HostError(
            f"the keys in {repository.path} differ from those that were just written",
            where=" and ".join(wrong),
            means="The rotation stopped there. Every host can still read every token.",
            todo="Find the other program that writes to this folder. `quorate keys show` compares the hosts.",
        )
    return view


def _must_be_ours(repository: KeyRepository, ring: KeyRing, view: View, comparisons: Mapping[str, Comparison]) -> None:
    steps = [keys.WriteKeys(name, repository, ring) for name in comparisons if comparisons[name] is Comparison.OTHER]
    states = {name: HostState(name, keys={repository.path: state}) for name, state in view.items()}
    if found := list(keys.obstacles(steps, states)):
        raise Obstructed(found)
    if incomplete := [name for name, each in comparisons.items() if each is Comparison.LACKING]:
        raise Refused(
            f"keys are missing in {repository.path}",
            where=" and ".join(incomplete),
            todo="Run `quorate apply` to write them, then rotate.",
        )


def _list(numbers: Iterable[int]) -> str:
    return ", ".join(map(str, sorted(numbers)))
