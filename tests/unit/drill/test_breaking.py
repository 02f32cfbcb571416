"""The order of injection and healing. No node answers here, and no service is probed."""

import asyncio
import dataclasses
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.drill.audit.fencing import PowerRequest
from quorate.drill.faults import FAULTS, Tools
from quorate.drill.faults.targets import Target, on_first_host
from quorate.drill.run import breaking
from quorate.drill.run.breaking import Measurement, break_under_load
from quorate.drill.run.preparation import PreparedDrill
from quorate.drill.spec import Drill
from quorate.errors import HostError
from quorate.hosts import Endpoint, Hosts
from quorate.live import settling
from quorate.live.state import ResourceState, State
from quorate.progress import Silent

EXAMPLES = Path(__file__).parents[3] / "examples"
TARGET = Target(("ctl1",), None, ())
BEFORE = State(
    nodes={}, quorate=True, dc="ctl3", resources=(), replicas={}, links={}, fencing={}, failed_actions=(), active={}
)


class NoBmcs:
    def requests(self, node: str) -> list[PowerRequest]:
        return []


@pytest.fixture
def drill(cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Drill:
    monkeypatch.setattr(settling, "EVERY", 0.01)
    hosts, tools = Hosts([Endpoint(node, "127.0.0.1", port=1) for node in cluster.nodes]), Tools(in_lab=True)
    return Drill(
        FAULTS["delay"],
        "ctl1",
        cluster,
        work_out(cluster),
        hosts,
        tools,
        NoBmcs(),
        tmp_path,
        str,
        tmp_path,
        patience=0.05,
    )


def broken(drill: Drill, done: list[str], *, lasts: float, fails: bool = False) -> Measurement:
    """Runs a fault that records its calls."""

    async def inject(_tools: Tools, _target: Target) -> None:
        done.append("inject")
        if fails:
            raise HostError("no answer")

    async def heal(_tools: Tools, _target: Target) -> None:
        done.append("heal")

    fault = dataclasses.replace(drill.fault, inject=inject, heal=heal, lasts=lasts)
    drill = dataclasses.replace(drill, fault=fault)
    prepared = PreparedDrill(drill, 0.0, TARGET, BEFORE, None, None, drill.reports)
    return asyncio.run(break_under_load(prepared, Silent()))


def test_a_lasting_fault_is_healed_before_the_cluster_must_be_ready(drill: Drill) -> None:
    done: list[str] = []
    found = broken(drill, done, lasts=0.02)
    assert done == ["inject", "heal", "heal", "heal"], "at its end, as the cluster isn't ready, and at the very end"
    assert found.injection.healed and found.injection.healed >= found.injection.injected + 0.02
    assert found.injection.ready is None
    assert found.problems == ("the cluster was not ready again within 0.05 s",)


def test_a_fault_that_the_cluster_must_survive_is_healed_only_after_the_time_limit(drill: Drill) -> None:
    done: list[str] = []
    assert broken(drill, done, lasts=0).injection.healed is None
    assert done == ["inject", "heal", "heal"]


def test_a_failed_injection_is_healed(drill: Drill) -> None:
    done: list[str] = []
    with pytest.raises(HostError):
        broken(drill, done, lasts=0, fails=True)
    assert done == ["inject", "heal"]


def test_a_frozen_service_stays_frozen_until_each_resource_has_failed(drill: Drill, monkeypatch) -> None:
    """The monitor of Cinder's API has a longer interval than that of cinder-volume."""
    cluster = load((EXAMPLES / "cloud.yaml").read_bytes(), "cloud.yaml")
    drill = dataclasses.replace(drill, fault=FAULTS["freeze"], cluster=cluster, design=work_out(cluster))
    target = on_first_host("block-storage", drill.design)
    started = tuple(ResourceState(id_, "ctl1", "Started") for id_ in target.resources)

    def reacted(*failed: str, restarted: float | None = None) -> bool:
        async def read(*_arguments: object) -> State:
            actions = tuple(f"block-storage-{each}_monitor_30000 on ctl1: suspended" for each in failed)
            return dataclasses.replace(BEFORE, resources=started, failed_actions=actions)

        async def restarts(_drill: Drill, _target: Target, _injected: float, units: list[str]) -> dict:
            return dict.fromkeys(units, restarted)

        monkeypatch.setattr(breaking.live, "read", read)
        monkeypatch.setattr(breaking.programs, "restarts", restarts)
        return asyncio.run(breaking._reacted(PreparedDrill(drill, 0.0, target, BEFORE, None, None, drill.reports), 0))

    assert not reacted()
    assert not reacted("volume")
    assert reacted("volume", "api")
    assert reacted("volume", restarted=20), "the recovery of one resource may restart another"
