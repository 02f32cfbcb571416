"""Rotations of keys, interrupted at every point. Every host can always read every token."""

import asyncio
import dataclasses
import itertools
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

import pytest

from quorate.credentials.keyring import KeyRing
from quorate.errors import HostError, InputError, Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import FileState, HostState, KeysState
from quorate.operations import rotation
from quorate.services.identity import ROTATION
from quorate.services.parts import KeyRepository
from quorate.steps.data import keys
from quorate.steps.data.keys import Comparison, WriteKeys, compare
from quorate.steps.obstacle import Obstructed

HOSTS = ("ctl1", "ctl2", "ctl3")
TOKENS = KeyRepository("identity-tokens", "/keys", "keystone:keystone", HOSTS, max_keys=3)
LONG_AGO, NOW = 0.0, 2.0 * ROTATION


class PowerCut(Exception):
    """The operator's machine has lost its power."""


def nothing(_line: str) -> None:
    """Ignores the message."""


def keys_state(held: Mapping[int, str], written: float = LONG_AGO) -> KeysState:
    files = {number: FileState(hash_, 0o400, "keystone", "keystone", written) for number, hash_ in held.items()}
    return KeysState(0o700, "keystone", "keystone", files)


@dataclass
class World:
    """The keys of the hosts and the operator. Keys change one by one, as in `node/tasks/keys.py`."""

    ring: KeyRing
    hosts: dict[str, dict[int, str]]
    written: dict[tuple[str, int], float] = field(default_factory=dict)
    steps_left: int = -1
    """Changes until the power fails; negative: it doesn't."""

    def happen(self) -> None:
        if self.steps_left == 0:
            raise PowerCut
        self.steps_left -= 1

    def check(self) -> None:
        """The invariant: every host can read the tokens of every host."""
        for maker, reader in itertools.product(self.hosts.values(), repeat=2):
            assert maker[max(maker)] in reader.values()

    async def inspect_repository(self, _hosts: Hosts, _repository: KeyRepository) -> dict[str, KeysState | None]:
        found: dict[str, KeysState | None] = {}
        for name, held in self.hosts.items():
            files = {
                number: FileState(KeyRing({number: key}).hashes()[number], 0o400, "k", "k", self.written[name, number])
                for number, key in held.items()
            }
            found[name] = KeysState(0o700, "k", "k", files)
        return found

    async def change(
        self,
        _hosts: Hosts,
        host: str,
        _repository: KeyRepository,
        write: Mapping[int, str],
        remove: Iterable[int] = (),
    ) -> None:
        for number in sorted(write):
            self.happen()
            self.hosts[host][number] = write[number]
            self.written[host, number] = NOW
            self.check()
        for number in remove:
            self.happen()
            del self.hosts[host][number]
            self.check()

    def save(self, ring: KeyRing) -> None:
        self.happen()
        self.ring = ring

    def rotate(self, now: float = NOW) -> rotation.Rotated:
        return asyncio.run(rotation.rotate(Hosts([]), TOKENS, self.ring, self.save, now, nothing))


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    ring = KeyRing.new()
    made = World(ring, {name: dict(ring.keys) for name in HOSTS})
    made.written = {(name, number): LONG_AGO for name in HOSTS for number in ring.keys}
    monkeypatch.setattr(rotation, "inspect_repository", made.inspect_repository)
    monkeypatch.setattr(keys, "change", made.change)
    return made


def test_a_rotation_promotes_the_staged_key_everywhere(world: World) -> None:
    staged, primary = world.ring.keys[0], world.ring.keys[1]
    done = world.rotate()
    assert (done.resumed, done.removed) == (False, ())
    for held in world.hosts.values():
        assert (held[1], held[2]) == (primary, staged)
        assert held[0] not in (primary, staged), "the new staged key was never there before"
        assert held == dict(world.ring.keys)


def test_the_oldest_key_is_removed_when_its_tokens_have_expired(world: World) -> None:
    world.rotate(NOW)
    assert world.rotate(NOW + ROTATION - 1).removed == (), "its last tokens are still valid"
    assert sorted(world.ring.keys) == [0, 1, 2, 3]
    world.written = dict.fromkeys(world.written, LONG_AGO)
    assert world.rotate(NOW).removed == (1, 2)
    assert sorted(world.ring.keys) == [0, 3, 4], "as many as the repository keeps"


@pytest.mark.parametrize("before", range(10))
def test_a_rotation_interrupted_anywhere_is_completed_by_the_next_run(world: World, before: int) -> None:
    world.rotate()
    world.written = dict.fromkeys(world.written, LONG_AGO)
    world.rotate()  # from now on, each rotation removes a key
    world.written = dict.fromkeys(world.written, LONG_AGO)
    primary = world.ring.primary
    world.steps_left = before
    with pytest.raises(PowerCut):
        world.rotate()
    world.check()
    world.steps_left = -1
    world.rotate()
    assert world.ring.primary == primary + 1, "one rotation, and not two"
    assert all(held == dict(world.ring.keys) for held in world.hosts.values())
    assert len(world.ring.keys) == TOKENS.max_keys


def test_unknown_keys_on_a_host_prevent_a_rotation(world: World) -> None:
    world.hosts["ctl2"][0] = KeyRing.new().keys[0]
    before = {name: dict(held) for name, held in world.hosts.items()}
    with pytest.raises(Obstructed, match="ctl2: /keys contains 0"):
        world.rotate()
    assert world.hosts == before


def test_missing_keys_on_a_host_prevent_a_rotation(world: World) -> None:
    del world.hosts["ctl3"][0]
    with pytest.raises(Refused, match="ctl3: keys are missing"):
        world.rotate()


def test_comparison_with_the_operator_s_keys() -> None:
    ring = KeyRing.new()
    promoted = ring.promoted()
    following = promoted.staged(KeyRing.new().keys[0], without=[1])
    assert compare(ring, None) is Comparison.LACKING
    assert compare(ring, keys_state({1: ring.hashes()[1]})) is Comparison.LACKING
    assert compare(ring, keys_state(ring.hashes())) is Comparison.EQUAL
    assert compare(ring, keys_state(promoted.hashes())) is Comparison.AHEAD
    assert compare(following, keys_state(promoted.hashes())) is Comparison.BEHIND
    assert compare(following, keys_state({**following.hashes(), 1: ring.hashes()[1]})) is Comparison.BEHIND
    assert compare(following, keys_state(ring.hashes())) is Comparison.OTHER
    assert compare(ring, keys_state(KeyRing.new().hashes())) is Comparison.OTHER


def test_apply_writes_missing_keys_and_refuses_unknown_ones() -> None:
    ring = KeyRing.new()
    step = WriteKeys("ctl1", TOKENS, ring)

    def view(found: KeysState | None) -> dict[str, HostState]:
        return {"ctl1": HostState("ctl1", keys={"/keys": found})}

    assert step.differs(view(None)) == "missing keys: 0, 1"
    assert step.differs(view(keys_state(ring.hashes()))) is None
    loose = KeysState(0o755, "root", "root", keys_state(ring.hashes()).keys)
    assert step.differs(view(loose)) == "the folder is root:root 0755"
    other = view(keys_state(KeyRing.new().hashes()))
    assert step.differs(other) is None
    [obstacle] = keys.obstacles([step], other)
    assert obstacle.host == "ctl1"
    assert ring.keys[0] not in obstacle.what, "hashes are shown, and no keys"
    amid = list(keys.obstacles([step], view(keys_state(ring.promoted().hashes()))))
    assert "keys rotate" in amid[0].todo


def test_a_ring_in_a_secret() -> None:
    ring = KeyRing.new()
    assert KeyRing.parse(ring.render()) == ring
    assert repr(ring) == "KeyRing()", "no key in a traceback"
    with pytest.raises(InputError):
        KeyRing.parse(b"1 a\n2 b")


@pytest.fixture
def reached(world: World, monkeypatch: pytest.MonkeyPatch) -> dict[str, HostError]:
    """Errors by host: these can't be reached."""
    errors: dict[str, HostError] = {}

    async def inspect_hosts(_hosts: Hosts, requests: Iterable[str]) -> dict[str, HostState | HostError]:
        found = await world.inspect_repository(_hosts, TOKENS)
        return {name: errors.get(name) or HostState(name, keys={TOKENS.path: found[name]}) for name in requests}

    monkeypatch.setattr(rotation, "inspect_hosts", inspect_hosts)
    monkeypatch.setattr(world, "check", lambda: None)  # old tokens must become invalid
    return errors


def revoke(world: World) -> KeyRing:
    return asyncio.run(rotation.revoke(Hosts([]), TOKENS, world.ring, world.save, nothing))


@pytest.mark.parametrize("before", [None, 0, 1, 2, 4, 7])
def test_no_key_survives_a_revocation(world: World, reached: dict[str, HostError], before: int | None) -> None:
    world.rotate()
    world.hosts["ctl2"][9] = KeyRing.new().keys[0]  # it doesn't matter what a host has
    world.written["ctl2", 9] = NOW
    old = {key for held in (*world.hosts.values(), world.ring.keys) for key in held.values()}
    if before is not None:
        world.steps_left = before
        with pytest.raises(PowerCut):
            revoke(world)
        world.steps_left = -1
    assert revoke(world) == world.ring
    assert sorted(world.ring.keys)[0] == 0
    assert len(world.ring.keys) == 2
    assert all(held == dict(world.ring.keys) for held in world.hosts.values())
    assert old.isdisjoint(world.ring.keys.values())
    world.rotate()


def test_an_unreachable_host_delays_no_revocation(world: World, reached: dict[str, HostError]) -> None:
    reached["ctl3"] = HostError("no answer")
    old = dict(world.hosts["ctl3"])
    with pytest.raises(HostError, match="ctl3: old keys may still be in /keys: no answer"):
        revoke(world)
    assert world.hosts["ctl1"] == world.hosts["ctl2"] == dict(world.ring.keys) != old
    reached.update({name: HostError("no answer") for name in HOSTS})
    ring = world.ring
    with pytest.raises(HostError, match=r"^no answer"):
        revoke(world)
    assert world.ring is ring, "nothing changes if no host can be reached"


def test_a_key_stays_for_the_lifetime_of_the_sites_tokens(world: World) -> None:
    world.rotate(NOW)
    world.written = dict.fromkeys(world.written, LONG_AGO)
    longer = dataclasses.replace(TOKENS, lifetime=3 * ROTATION)
    assert asyncio.run(rotation.rotate(Hosts([]), longer, world.ring, world.save, NOW, nothing)).removed == ()
