"""The move of the database from its volume into a Galera cluster: what `apply` does in which state."""

import asyncio
import dataclasses
import os
import subprocess
from collections.abc import Iterable
from pathlib import Path

import pytest
from lxml import etree

from quorate.cluster.loading import load
from quorate.converge import obstacles, plan
from quorate.converge.plan import steps
from quorate.design import cib, work_out
from quorate.hosts import CommandFailed, Result
from quorate.hosts.facts import CommandOutput, FileState, HostState, Request
from quorate.operations import to_galera
from quorate.services.database import galera
from quorate.services.database import mariadb as database
from quorate.steps.host.files import WriteFile
from quorate.steps.pacemaker import cluster
from quorate.steps.step import Phase, View

from .settled import EMPTY_CIB, secret, settled

TEXT = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: galera%s}}\n"
GALERA = load((TEXT % "").encode(), "lab.yaml")
DESIGN = work_out(GALERA)
STEPS = steps(DESIGN, secret)


def on_volume(files: Iterable[str] = (), *, configuration: str | None = None, up: bool = True) -> dict[str, HostState]:
    """The hosts of a cluster with the database on a volume; and more files on ctl1."""
    view = {}
    for name, state in settled().items():
        own = dict.fromkeys(files, FileState("", 0o600, "mysql", "mysql")) if name == "ctl1" else {}
        pair = {"database": frozenset({"ctl1", "ctl2"})} if name != "ctl3" else {}
        outputs = dict(state.outputs) if up else {}
        if configuration:
            outputs["cib"] = CommandOutput(0, configuration, "")
        view[name] = dataclasses.replace(state, drbd_hosts=pair, files={**state.files, **own}, outputs=outputs)
    return view


def due(view: View, phase: Phase) -> list[str]:
    return [each.why for each in plan.differing(STEPS, view, phase)]


def held(view: View) -> set[str]:
    """The paths that differ, and aren't written."""
    writing = [step for step in STEPS if isinstance(step, WriteFile) and step.differs(view)]
    return {step.path for step in writing if to_galera.is_held_back(step, STEPS, view)}


WITHOUT_VOLUME = etree.tostring(cib.merge(etree.fromstring(EMPTY_CIB), DESIGN), encoding="unicode")


@pytest.mark.parametrize(
    ("view", "is_held", "why"),
    [
        pytest.param(on_volume(), True, to_galera.OUTAGE, id="before"),
        pytest.param(on_volume([to_galera.COPIED]), True, to_galera.OUTAGE, id="the copy may be outdated"),
        pytest.param(on_volume(up=False), True, to_galera.OUTAGE, id="no cluster runs"),
        pytest.param(
            on_volume([to_galera.COPIED], configuration=WITHOUT_VOLUME),
            True,
            "the copy is complete; an earlier run was interrupted",
            id="decided",
        ),
        pytest.param(on_volume([galera.POSITION], configuration=WITHOUT_VOLUME), False, None, id="moved"),
        pytest.param(on_volume([galera.POSITION], up=False), False, None, id="moved, and no cluster runs"),
        pytest.param(settled(), False, None, id="no volume"),
    ],
)
def test_an_interrupted_move_continues(view: View, is_held: bool, why: str | None) -> None:
    assert obstacles.find(GALERA, DESIGN, view, STEPS) == []
    assert due(view, Phase.MOVE) == [why] * (why is not None)
    assert bool(held(view)) is is_held
    assert held(view) <= to_galera.HELD


def test_only_the_database_itself_waits_for_the_move() -> None:
    view = on_volume()
    written = {each.step.path for each in plan.differing(STEPS, view, Phase.FILES) if isinstance(each.step, WriteFile)}
    assert galera.START in written
    assert written.isdisjoint(to_galera.HELD)
    [outage] = to_galera.outages(STEPS, view)
    assert "cut off once" in outage


@pytest.mark.parametrize(
    ("view", "on", "problem"),
    [
        (on_volume(), ", on: [ctl2, ctl3, ctl4]", "doesn't name it"),
        (on_volume([galera.POSITION]), "", "data of another Galera cluster"),
        (on_volume(configuration=WITHOUT_VOLUME), "", "that Pacemaker doesn't manage"),
    ],
)
def test_no_data_is_left_behind(view: View, on: str, problem: str) -> None:
    cluster = load((TEXT % on).replace("ctl3]", "ctl3, ctl4]", 1).encode(), "lab.yaml")
    [found] = to_galera.obstacles(cluster, view)
    assert problem in found.what


class Tools:
    """Replaces every host, and runs Pacemaker's tools on a file with the cluster's configuration."""

    name = "ctl1"

    def __init__(self, file: Path) -> None:
        self.file = file

    async def host(self, _name: str) -> "Tools":
        return self

    async def put(self, path: str, content: bytes, **_: object) -> None:
        Path(path).write_bytes(content)

    async def run(self, *argv: str, input: str = "", check: bool = True, **_: object) -> Result:  # noqa: A002
        environment = {"PATH": os.environ["PATH"], "CIB_file": str(self.file)}
        done = subprocess.run(argv, input=input, capture_output=True, text=True, env=environment, check=False)  # noqa: ASYNC221
        if check and done.returncode:
            raise CommandFailed("ctl1", argv, done.returncode, done.stdout, done.stderr)
        return Result(done.returncode, done.stdout, done.stderr, 0.0)


@pytest.mark.needs("crm_resource", "crm_verify", "crm_diff", "cibadmin")
@pytest.mark.parametrize("services", ["", ", identity: , image: "])
def test_the_old_database_leaves_the_configuration_in_one_step(
    services: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    before, after = (
        work_out(load((TEXT.replace("galera%s}", f"{kind}}}{services}")).encode(), "lab.yaml"))
        for kind in ("drbd", "galera")
    )
    file = tmp_path / "cib.xml"
    file.write_bytes(etree.tostring(cib.merge(etree.fromstring(EMPTY_CIB), before)))
    hosts = Tools(file)

    async def inspect(_hosts: object, requests: dict[str, Request]) -> dict[str, HostState]:
        return {name: state for name, state in on_volume(configuration=file.read_text()).items() if name in requests}

    async def idle(*_: object) -> None: ...

    monkeypatch.setattr(to_galera, "inspect_hosts", inspect)
    monkeypatch.setattr(to_galera, "wait_until_idle", idle)
    monkeypatch.setattr(cluster, "FOLDER", str(tmp_path))

    async def move() -> None:
        for resource in (database.ADDRESS, to_galera.VOLUME):
            await to_galera._stop(hosts, resource)  # type: ignore[arg-type]
        assert file.read_text().count('value="Stopped"') == 2
        await to_galera._give_back(hosts, ["ctl1"])  # type: ignore[arg-type]
        assert "Stopped" not in file.read_text()
        await to_galera._stop(hosts, database.ADDRESS)  # type: ignore[arg-type]
        host, patch = await to_galera.MoveDatabase(after, ())._stop_volume(hosts, hosts)  # type: ignore[arg-type]
        await host.run(*cluster.APPLY_PATCH, input=patch)

    asyncio.run(move())
    left = {str(each.get("id")) for each in etree.parse(file).iterfind(".//resources/*")}
    assert not [name for name in left if name.startswith("database")]
    others = {each.id for each in before.resources if not each.id.startswith("database")}
    assert others <= left, "other services stay"
