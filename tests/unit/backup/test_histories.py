"""Backups, retention and `--at latest` through random histories with damage, rebuilds and restores."""

from dataclasses import dataclass, replace

from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from quorate.backup import lost
from quorate.backup.catalogue import Backup, Unusable, new_name
from quorate.node.backups import installations, retention

DAY = 86400


@dataclass(frozen=True)
class Made:
    saved: retention.Saved
    rows: frozenset[int]
    is_damaged: bool

    @property
    def backup(self) -> Backup:
        saved = self.saved
        return Backup(saved.name, "lab", saved.time, "", 1, "", 1, None, None, tuple(saved.installations))


class History(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.now = 1_800_000_000
        self.running, self.rows = [self.now], frozenset()
        self.target: list[Made] = []
        self.safe = frozenset()
        """The rows that a verified backup has had, unless an operator has replaced them."""

    def tick(self, seconds: int = 1) -> int:
        self.now += seconds
        return self.now

    @rule()
    def write(self) -> None:
        self.rows |= {self.tick()}

    @rule(after=st.sampled_from([3600, DAY, 9 * DAY]), is_damaged=st.booleans(), verifies=st.booleans())
    def back_up(self, after: int, is_damaged: bool, verifies: bool) -> None:
        is_good = verifies and not is_damaged
        saved = retention.Saved(new_name(self.tick(after)), self.now, True, tuple(self.running), is_good)
        self.target.append(Made(saved, self.rows, is_damaged))
        self.safe |= self.rows if is_good else frozenset()
        gone = retention.unneeded([each.saved for each in self.target], self.running[0], self.now - DAY)
        self.target = [each for each in self.target if each.saved.name not in gone]

    @rule()
    def lose_all_hosts(self) -> None:
        self.running, self.rows = [self.tick()], frozenset()

    @precondition(lambda self: self.target)
    @rule()
    def restore_latest(self) -> None:
        earlier = [each for each in self.target if each.saved.installations[0] != self.running[0]]
        try:
            chosen = lost.choose({each.saved.name: each.backup for each in self.target}, self.running, "")
        except Unusable as error:
            assert ("several" in error.what) == bool(earlier)
            assert len({each.saved.installations[0] for each in earlier}) != 1
            return
        (made,) = (each for each in earlier if each.saved.name == chosen.name)
        assert all(each.rows & self.safe <= made.rows for each in earlier), "another backup has more"
        if not made.is_damaged:
            self.safe -= self.rows - made.rows
            self.rows = made.rows
            self.running += [each for each in chosen.installations if each not in self.running]

    @invariant()
    def nothing_that_was_safe_is_lost(self) -> None:
        assert self.safe <= {row for each in self.target if not each.is_damaged for row in each.rows}


TestHistory = History.TestCase
TestHistory.settings = settings(max_examples=300, stateful_step_count=25, derandomize=True, deadline=None)


def test_backups_of_an_earlier_release_belong_to_the_installation_of_their_time() -> None:
    old = [retention.Saved(str(time), time, True) for time in (50, 150)]
    new = [retention.Saved(str(time), time, True, [100], True) for time in (200, 300)]
    assert retention.unneeded([*old, *new], 100, 1000) == ["150"]
    restored = replace(new[1], installations=[100, installations.UNKNOWN])
    assert retention.unneeded([*old, new[0], restored], 100, 1000) == ["50", "150"]
