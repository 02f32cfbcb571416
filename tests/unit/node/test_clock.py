"""A clock that was set wrong, even several times, is set to the right time again."""

from pathlib import Path

import pytest

from quorate.node.faults import clock

STARTED = 1795417956.0


class Wall:
    """The two clocks of a machine: one that can be set, and one that can't."""

    def __init__(self) -> None:
        self.uptime, self.offset = 100.0, STARTED

    def boot(self, _id: int) -> float:
        return self.uptime

    def read(self) -> float:
        return self.offset + self.uptime

    def put(self, _id: int, seconds: float) -> None:
        self.offset = seconds - self.uptime


@pytest.fixture
def wall(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Wall:
    wall = Wall()
    monkeypatch.setattr(clock, "BOOT_TIME_FILE", str(tmp_path / "boot-time"))
    monkeypatch.setattr("quorate.node.faults.clock.time.clock_gettime", wall.boot)
    monkeypatch.setattr("quorate.node.faults.clock.time.clock_settime", wall.put)
    monkeypatch.setattr("quorate.node.faults.clock.time.time", wall.read)
    return wall


def test_steps_do_not_add_up(wall: Wall) -> None:
    for step in (300.0, -300.0, -300.0):
        wall.uptime += 10
        clock.set_clock(step)
        assert wall.offset == STARTED + step
    wall.uptime += 10
    clock.right()
    assert wall.offset == STARTED
    assert not Path(clock.BOOT_TIME_FILE).exists()


def test_a_strobe_sets_the_clock_forward_and_back(wall: Wall, monkeypatch: pytest.MonkeyPatch) -> None:
    seen: list[float] = []

    def slept(seconds: float) -> None:
        wall.uptime += seconds
        seen.append(wall.offset - STARTED)
        if len(seen) == 4:
            raise KeyboardInterrupt

    monkeypatch.setattr("quorate.node.faults.clock.time.sleep", slept)
    with pytest.raises(KeyboardInterrupt):
        clock.strobe(300.0, 1.0)
    assert seen == [300.0, -300.0, 300.0, -300.0]


def test_a_clock_that_was_never_wrong_is_not_changed(wall: Wall) -> None:
    wall.offset += 7.0  # as by NTP
    clock.right()
    assert wall.offset == STARTED + 7.0
