"""The order of steps: hosts in parallel, an inspection after each phase with changes, a stop at the first failure."""

import asyncio
import contextlib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

import pytest

from quorate.converge import Converging, Phase, apply
from quorate.converge.apply import HostsFailed, StepFailed
from quorate.errors import HostError
from quorate.hosts import Hosts, NewFile, Unreachable
from quorate.hosts.facts import HostState, Request
from quorate.progress import Say, Silent
from quorate.steps.host.files import WriteFile
from quorate.steps.obstacle import Obstructed
from quorate.steps.step import Step, View

from .settled import CLUSTER, DESIGN, settled, spoilt


@dataclass
class World:
    """Replaces all hosts. Steps that are done change the next inspection."""

    view: dict[str, HostState] = field(default_factory=settled)
    errors: dict[str, HostError] = field(default_factory=dict)
    done: list[str] = field(default_factory=list)
    inspections: int = 0

    async def inspect_hosts(self, _hosts: Hosts, requests: Mapping[str, Request]) -> dict[str, HostState | HostError]:
        self.inspections += 1
        return {name: self.errors.get(name, self.view[name]) for name in requests}


@dataclass(frozen=True)
class Task:
    """A step that runs once."""

    world: World
    host: str | None
    title: str
    phase: Phase
    fails: str = ""
    waits_for: asyncio.Event | None = None

    def requests(self) -> Mapping[str, Request]:
        return {}

    def differs(self, view: View) -> str | None:
        return None if self.title in self.world.done else "not done"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        if self.waits_for:
            await self.waits_for.wait()
        await asyncio.sleep(0)  # other steps start here, as with real ones
        if self.fails:
            raise HostError(self.fails, where=self.host or "")
        self.world.done.append(self.title)


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> World:
    world = World()
    monkeypatch.setattr(apply, "inspect_hosts", world.inspect_hosts)
    return world


def run(world: World, tasks: Sequence[Step]) -> apply.Outcome:
    converging = Converging(CLUSTER, DESIGN, tasks, Hosts([]))
    return asyncio.run(converging.apply(Silent()))


def test_without_differences_one_inspection_is_enough(world: World) -> None:
    world.done = ["a", "b"]
    tasks = [Task(world, "ctl1", "a", Phase.FILES), Task(world, None, "b", Phase.START)]
    assert run(world, tasks).done == []
    assert world.inspections == 1


def test_hosts_are_inspected_between_phases_and_cluster_steps_come_last(world: World) -> None:
    tasks = [
        Task(world, None, "cluster", Phase.FILES),
        Task(world, "ctl1", "late", Phase.START),
        Task(world, "ctl1", "first", Phase.FILES),
        Task(world, "ctl1", "second", Phase.FILES),
    ]
    outcome = run(world, tasks)
    assert world.done == ["first", "second", "cluster", "late"]
    assert [planned.step.title for planned, _seconds in outcome.done] == world.done
    assert world.inspections == 3, "at the start, and after each phase with changes"


def test_files_of_a_host_are_written_in_one_transfer(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """A file with a daemon that must hear of it comes on its own, in the order of the steps."""
    transfers: list[list[str]] = []

    class Machine:
        async def put(self, path: str, *_: object, **__: object) -> None:
            transfers.append([path])

        async def put_all(self, files: Sequence[NewFile]) -> None:
            transfers.append([file.path for file in files])

    async def host(_hosts: Hosts, _name: str) -> Machine:
        return Machine()

    monkeypatch.setattr(Hosts, "host", host)
    steps = [
        *(WriteFile("ctl1", f"/etc/{name}", b"new") for name in "ab"),
        WriteFile("ctl1", "/etc/drbd.d/c.res", b"new", reader="drbd"),
        *(WriteFile("ctl1", f"/etc/{name}", b"new") for name in "def"),
    ]
    outcome = run(world, steps)
    mark = "/var/lib/quorate/pending/unread:drbd"
    assert transfers == [["/etc/a", "/etc/b"], [mark], ["/etc/drbd.d/c.res"], ["/etc/d", "/etc/e", "/etc/f"]]
    assert [planned.step for planned, _seconds in outcome.done] == steps


def test_hosts_work_in_parallel(world: World) -> None:
    async def main() -> None:
        ready = asyncio.Event()

        @dataclass(frozen=True)
        class Sets(Task):
            async def do(self, hosts: Hosts, view: View, say: Say) -> None:
                ready.set()
                await Task.do(self, hosts, view, say)

        tasks = [
            Task(world, "ctl1", "waits for ctl2", Phase.FILES, waits_for=ready),
            Sets(world, "ctl2", "sets", Phase.FILES),
        ]
        async with asyncio.timeout(5):
            await Converging(CLUSTER, DESIGN, tasks, Hosts([])).apply(Silent())

    asyncio.run(main())
    assert world.done == ["sets", "waits for ctl2"]


def test_a_failure_stops_later_steps_and_the_next_run_continues(world: World) -> None:
    broken = Task(world, "ctl1", "breaks", Phase.FILES, fails="`mkfs` ended with status 1")
    rest = [
        Task(world, "ctl1", "after it", Phase.FILES),
        Task(world, None, "cluster", Phase.FILES),
        Task(world, "ctl2", "later phase", Phase.START),
    ]
    with pytest.raises(StepFailed) as failed:
        run(world, [Task(world, "ctl1", "before it", Phase.PACKAGES), broken, *rest])
    assert world.done == ["before it"]
    assert failed.value.where == "ctl1"
    assert "could not breaks: `mkfs` ended with status 1" in str(failed.value)
    assert "run `quorate apply` again" in failed.value.todo

    mended = Task(world, "ctl1", "breaks", Phase.FILES)
    run(world, [Task(world, "ctl1", "before it", Phase.PACKAGES), mended, *rest])
    assert world.done == ["before it", "breaks", "after it", "cluster", "later phase"]


def test_failures_on_two_hosts_are_both_reported(world: World) -> None:
    tasks = [Task(world, host, f"on {host}", Phase.FILES, fails=f"no luck on {host}") for host in ("ctl1", "ctl2")]
    with pytest.raises(StepFailed, match=r"(?s)no luck on ctl1.*Also: ctl2: on ctl2"):
        run(world, tasks)


def test_an_obstacle_on_one_host_prevents_all_changes(world: World) -> None:
    world.view = spoilt("ctl3", hostname="other")
    with pytest.raises(Obstructed) as obstructed:
        run(world, [Task(world, "ctl1", "a", Phase.FILES)])
    assert world.done == []
    assert obstructed.value.means == "Nothing was changed on any host."


def test_a_late_obstacle_does_not_claim_that_nothing_was_changed(world: World) -> None:
    @dataclass(frozen=True)
    class Reveals(Task):
        async def do(self, hosts: Hosts, view: View, say: Say) -> None:
            await Task.do(self, hosts, view, say)
            world.view = spoilt("ctl3", hostname="other")

    with pytest.raises(Obstructed) as obstructed:
        run(world, [Reveals(world, "ctl1", "a", Phase.FILES), Task(world, "ctl1", "b", Phase.START)])
    assert world.done == ["a"]
    assert "Nothing was changed" not in obstructed.value.means


def test_all_failed_inspections_are_reported_together(world: World) -> None:
    world.errors = {"ctl2": Unreachable("no answer", where="ctl2", todo="wake it")}
    with pytest.raises(Unreachable, match="ctl2: no answer"):
        run(world, [Task(world, "ctl1", "a", Phase.FILES)])
    world.errors["ctl3"] = Unreachable("refused", where="ctl3")
    with pytest.raises(
        HostsFailed, match=r"(?s)the inspection of 2 hosts failed.*ctl2: no answer.*wake it.*ctl3: refused"
    ):
        run(world, [Task(world, "ctl1", "a", Phase.FILES)])
    assert world.done == []


def test_outages_are_announced_before_the_first_change(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(apply.restarts, "outages", lambda _design, _view: ["The database is unreachable."])
    lines: list[tuple[str, list[str]]] = []

    class Recording(Silent):
        @contextlib.contextmanager
        def phase(self, title: str) -> Iterator[Say]:
            yield lambda line: lines.append((line, list(world.done)))

    converging = Converging(CLUSTER, DESIGN, [Task(world, "ctl1", "a", Phase.FILES)], Hosts([]))
    asyncio.run(converging.apply(Recording()))
    assert lines[0] == ("The database is unreachable.", [])
    assert world.done == ["a"]
