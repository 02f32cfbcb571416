"""The loss of all nodes with their disks: what must come back, and how an interrupted drill ends."""

import asyncio
import dataclasses
import signal
import sys
from pathlib import Path

import pytest
from tests.waiting import await_that

from quorate.cli.testing.lab import spec_of
from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.drill.audit.audit import Audit, Injection
from quorate.drill.audit.journals import Journals
from quorate.drill.clients import ledger
from quorate.drill.clients.ledger import Found
from quorate.drill.clients.probe import ProbeContext
from quorate.drill.clients.record import Outcome, Record, Write
from quorate.drill.faults import ALL_HOSTS_LOST, Tools
from quorate.drill.faults.targets import Target
from quorate.drill.judgement.durability import Checked, Holding
from quorate.drill.judgement.verdict import Verdict
from quorate.drill.probes.sql import Sql
from quorate.drill.run.breaking import Measurement
from quorate.drill.run.judging import judge
from quorate.drill.run.preparation import PreparedDrill, parse_target
from quorate.drill.spec import Drill
from quorate.drill.tools.rebuilding import LabRebuilding
from quorate.errors import InputError, QuorateError
from quorate.hosts import Hosts
from quorate.live.state import State
from quorate.site import Site

BEFORE = State(
    nodes={},
    quorate=True,
    dc="ctl3",
    resources=(),
    replicas={"database": {}},
    links={},
    fencing={},
    failed_actions=(),
    active={"database": "ctl1"},
)
COPIED = 105.0
"""When the last changes were copied. A write is acknowledged every second, from 100 on."""


class NoBmcs:
    def requests(self, node: str) -> list[object]:
        return []


@pytest.fixture
def site(tmp_path: Path) -> Site:
    """A site with a lab that has no network and no running machine."""
    file = tmp_path / "small.yaml"
    file.write_text(
        f"cluster: small\nnodes: [a, b, c]\nservices: {{database: {{backup: {{to: {tmp_path}/backups}}}}}}\n"
    )
    found = Site.open(file)
    spec = spec_of(found).model_dump_json()
    for machine in "abc":
        (found.folder / "lab" / machine).mkdir(parents=True)
        for disk in ("root.cow", "data.img"):
            (found.folder / "lab" / machine / disk).write_text("data")
    (found.folder / "lab/lab.json").write_text(f'{{"spec": {spec}, "built": {{}}}}')
    return found


@pytest.fixture
def drill(cluster: Cluster, site: Site) -> Drill:
    rebuilding = LabRebuilding(site, Hosts([]))
    rebuilding.covered, rebuilding.steps = {"database": COPIED}, {"cluster set up": 170.0, "data restored": 190.0}
    tools = Tools(rebuilding=rebuilding, in_lab=True)
    return Drill(
        ALL_HOSTS_LOST, "all", cluster, work_out(cluster), Hosts([]), tools, NoBmcs(), site.folder, str, site.folder
    )


def verdict(drill: Drill, found: range) -> Verdict:
    """The verdict if the restored database has the writes with these numbers, out of ten.

    Another write arrives before the data is restored, and is replaced; and another one afterwards.
    """
    times = [*range(100, 110), 180, 200]
    writes = [Write(n, t - 0.01, t - 0.01, t, Outcome.ACKNOWLEDGED, 0.0) for n, t in enumerate(times, 1)]
    record = Record(1.0, tuple(writes), complete=True)
    place = ProbeContext(drill.design.services["database"], "x", drill.reports, None, str, drill.authority, {})
    prepared = PreparedDrill(
        drill,
        90.0,
        Target(("ctl1", "ctl2", "ctl3"), None, ()),
        BEFORE,
        None,
        None,
        drill.reports,
        {"database": Sql(place)},
    )
    injection = Injection(prepared.target, 110.0, {}, prepared.lost_nodes, False, over=210.0, healed=111.0, ready=205.0)
    compared = ledger.compare(record, Found([*found, 12]))
    holding = Holding(("ctl1",), {"ctl1": compared}, None)
    audit = Audit((), {}, {"database": ()}, (), {}, ())
    measured = Measurement(injection, {"database": record}, None, (), ())
    drill = dataclasses.replace(drill, thorough=False)
    prepared = dataclasses.replace(prepared, drill=drill)
    return judge(prepared, measured, BEFORE, Checked({"database": holding}, (), ()), Journals((), {}, {}), audit)


def test_only_writes_after_the_last_copy_may_be_lost(drill: Drill) -> None:
    kept = verdict(drill, range(1, 7))
    assert (kept.broken, kept.lost) == ([], 5)
    assert kept.services["database"].promise.lost_writes == 5  # and not the one after the restore
    phases = [(phase.name, phase.seconds) for phase in kept.audit.phases]
    assert phases == [("cluster set up", 60.0), ("data restored", 80.0)]
    broken = verdict(drill, range(2, 7))
    assert "database: 1 acknowledged rows are lost although a backup has them" in broken.broken


def test_the_target_is_always_all_nodes(drill: Drill) -> None:
    assert parse_target(drill).nodes == ("ctl1", "ctl2", "ctl3")
    with pytest.raises(InputError, match="always affects all nodes"):
        parse_target(dataclasses.replace(drill, on="ctl1,ctl2"))


def test_an_interrupted_drill_names_the_commands_that_continue(site: Site, drill: Drill) -> None:
    rebuilding = drill.tools.rebuilding
    assert rebuilding
    assert drill.tools.healing_summary == "The fault is healed."

    async def interrupted() -> None:
        await rebuilding.destroy()
        task = asyncio.current_task()
        assert task
        task.cancel()
        try:
            await asyncio.sleep(10)
        finally:
            await rebuilding.rebuild()  # at Ctrl-C it doesn't begin: there is no network, so it would fail

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(interrupted())
    assert not list((site.folder / "lab").glob("*/*.cow")) + list((site.folder / "lab").glob("*/*.img"))
    for command in ("lab up", "apply", "restore --at latest --yes"):
        assert f"`quorate {command} --file {site.path}`" in drill.tools.healing_summary


def test_a_failed_command_has_its_message(site: Site) -> None:
    site.path.write_text("cluster: small\n")
    with pytest.raises(QuorateError, match=r"`quorate backup logs` failed: (?s:.*)`nodes` is missing"):
        asyncio.run(LabRebuilding(site, Hosts([]))._quorate("backup", "logs"))


LONG_COMMAND = """\
import pathlib, time
from quorate.cli.signals import end_like_ctrl_c

end_like_ctrl_c()
pathlib.Path("begun").touch()
for _ in range(300):
    time.sleep(0.1)
pathlib.Path("completed").touch()
"""


def test_a_drill_in_the_background_interrupts_its_command(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    """The command inherits a blocked SIGINT."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    monkeypatch.chdir(site.folder)
    Path("command").write_text(f"#!{sys.executable}\n{LONG_COMMAND}")
    Path("command").chmod(0o755)
    monkeypatch.setattr(sys, "executable", "./command")

    async def interrupted() -> None:
        command = asyncio.create_task(LabRebuilding(site, Hosts([]))._quorate("apply"))
        await asyncio.to_thread(await_that, Path("begun").exists)
        command.cancel()
        await command

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(interrupted())
    assert not Path("completed").exists()
