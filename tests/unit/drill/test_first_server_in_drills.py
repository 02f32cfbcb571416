"""A drill of a cloud with its first server: which services have a probe, and the server's own row."""

import asyncio
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.drill.audit.audit import Injection
from quorate.drill.clients.probe import ProbeContext
from quorate.drill.clients.record import Outcome, Record, Write
from quorate.drill.faults import FAULTS, Tools
from quorate.drill.faults.targets import Target
from quorate.drill.judgement import addresses
from quorate.drill.prediction.forecast import predict
from quorate.drill.run import compute_nodes, diagnostics, programs
from quorate.drill.run.preparation import parse_target
from quorate.drill.sequences import campaign
from quorate.drill.server.first import ROW, FirstServer
from quorate.drill.spec import Drill
from quorate.errors import InputError, Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import UnitState
from quorate.proof import unmanaged

EXAMPLE = Path(__file__).parents[3] / "examples/cloud.yaml"
CLOUD = load(EXAMPLE.read_bytes(), EXAMPLE.name)
DESIGN = work_out(CLOUD)
FIRST = FirstServer("1234", "198.19.0.57", "cmp2", has_volume=True)


def drill(server: FirstServer | None, *probe: str, fault: str = "power-loss") -> Drill:
    nobody: Any = None
    return Drill(
        FAULTS[fault], "ctl1", CLOUD, DESIGN, Hosts([]), Tools(), nobody, Path(), str, Path(), probe, server=server
    )


def test_the_volumes_are_probed_once_there_is_a_server_with_one() -> None:
    without, with_server = drill(None).probed(), drill(FIRST).probed()
    assert "compute" in without
    assert set(with_server) - set(without) == {"block-storage"}
    with pytest.raises(InputError, match="`block-storage` has a probe only after `quorate demo`"):
        drill(None, "block-storage").probed()
    assert "block-storage" not in drill(FIRST, fault="all-hosts-lost").probed(), "the server is lost, too"


def test_diagnostics_include_the_compute_nodes_that_are_involved(tmp_path: Path) -> None:
    class Answering(Hosts):
        async def host(self, name):
            return self

        async def python(self, program, request, timeout):
            return {"inputs": {}, "left_out": 0, "journal": "", "kernel": "7", "packages": request["packages"]}

    assert asyncio.run(diagnostics.collect(Answering([]), DESIGN, tmp_path, 0.0, ("ctl1", "cmp2"))) == []
    assert sorted(each.name for each in (tmp_path / "evidence").iterdir()) == ["cmp2", "ctl1", "ctl2", "ctl3"]
    assert "openvswitch-switch" in (tmp_path / "evidence/cmp2/versions.json").read_text()


def test_the_server_has_a_row_with_its_own_objective() -> None:
    ordered = drill(FIRST)
    context = ProbeContext(DESIGN.services["database"], "drill", Path("folder"), None, str, Path(), DESIGN.services)
    probes = addresses.probes(ordered, {"database": context})
    config = probes[ROW].config(1.0)
    assert (config.host, config.port) == ("198.19.0.57", 80)
    assert set(addresses.probes(drill(None), {"database": context})) == set(probes) - {ROW}

    writes = [Write(n, n, n, n + 0.1, Outcome.ACKNOWLEDGED, 0.0) for n in (1, 2, 3, 12, 13, 14)]
    injection = Injection(Target(("ctl1",), None, ()), 3.5, {}, ("ctl1",), True, over=20.0)
    state: Any = SimpleNamespace(started=lambda _name: ())
    record = Record(1.0, tuple(writes), complete=True)
    row = addresses.result(ordered, probes[ROW], ROW, record, injection, (state, state))
    assert (row.before, row.after) == ("cmp2", "cmp2")
    assert row.broken(thorough=True) == ["downtime of 9.00 ± 2.00 s isn't within the objective of 5 s"]


def test_the_gateway_that_fails_is_not_the_host_of_the_server() -> None:
    assert parse_target(replace(drill(FIRST, fault="gateway-loss"), on="gateway")).nodes == ("cmp1",)


@pytest.mark.parametrize(
    ("fault", "on", "what"),
    [
        *(("power-loss", on, "cmp2 is a compute node") for on in ("cmp2", "ctl1,cmp2", "cmp2:libvirtd.service")),
        *(("gateway-loss", on, "needs one compute node") for on in ("cmp2", "ctl1", "one", "cmp1,cmp2")),
        ("kill", "gateway", "only gateway-loss"),
    ],
)
def test_targets_that_do_not_fit_the_fault(fault: str, on: str, what: str) -> None:
    with pytest.raises(InputError, match=what):
        parse_target(replace(drill(FIRST, fault=fault), on=on))


@pytest.mark.parametrize("fault", ["gateway-loss", "iscsi-cut"])
def test_faults_of_servers_need_one(fault: str) -> None:
    assert compute_nodes.is_possible(FAULTS[fault], drill(FIRST))
    assert not compute_nodes.is_possible(FAULTS[fault], drill(None))
    with pytest.raises(InputError, match="needs the first server"):
        parse_target(drill(None, fault=fault))


def test_a_fault_that_takes_down_the_server_is_refused() -> None:
    ordered = drill(FIRST, fault="domain-loss")
    lost = compute_nodes.lost(ordered, Target((), None, ()), predict(CLOUD, DESIGN, ("cmp2",), {}))
    with pytest.raises(Refused, match="would take down cmp2"):
        compute_nodes.require_first_server(ordered, lost)


@pytest.mark.parametrize("fault", ["kill", "freeze"])
def test_a_series_has_every_service_and_every_program_with_a_prediction(fault: str) -> None:
    anything: Any = object()
    ordered = replace(drill(FIRST, "compute"), tools=Tools(commands=anything, processes=anything))
    order = [on for _, on in campaign.programme([FAULTS[fault]], ordered)]
    assert {"active:network", "ctl1:haproxy.service", "ctl1:ovn-northd.service", "cmp2:ovs-vswitchd.service"} < {*order}
    units = {parse_target(replace(ordered, fault=FAULTS[fault], on=on)).service for on in order}
    predicted = [each.failure for each in unmanaged.predictions(CLOUD, DESIGN) if " " not in each.failure]
    assert predicted
    assert {f"{name}.service" for name in predicted} < units


@pytest.mark.parametrize(("seconds", "is_late"), [(25.0, False), (41.0, True), (None, False)])
def test_a_restart_is_compared_with_its_prediction(seconds: float | None, is_late: bool) -> None:
    target = Target(("cmp2",), "libvirtd.service", ("libvirtd.service",))
    found = programs.late(drill(FIRST), target, {"libvirtd.service": seconds})
    assert found == ["libvirtd.service was restarted after 41 s, but the prediction is 20 s"] * is_late


@pytest.mark.parametrize(
    ("active", "started", "changed", "seconds"),
    [("active", 105, 120, 5), ("active", 1, 108, 8), ("active", 1, 2, None), ("activating", 105, 105, None)],
)
def test_a_restart_counts_also_if_the_unit_was_never_inactive(active, started, changed, seconds) -> None:
    assert programs.restarted_after(UnitState("loaded", "static", active, False, started, changed), 100) == seconds
