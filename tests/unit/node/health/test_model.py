"""From the hosts' reports to conditions. Only a local fault moves anything."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from quorate.node.health import ceph, paths

from .reports import GATEWAYS, ROUTER, SETTINGS, conditions, faults, healthy, result, tunnels


def test_a_host_without_a_report_is_unknown_and_blames_no_other():
    reports = healthy()
    assert not faults(reports)
    del reports["cmp2"]
    for host in ("cmp1", "ctl3"):
        reports[host]["checks"]["tunnels"] = tunnels(host, up=1, down=["cmp2"])
    assert faults(reports) == {"monitor cmp2 unknown local"}


@pytest.mark.parametrize(
    ("own", "other", "expected"),
    [
        (("lost", 10), ("ok", 1000), {"store cmp1 down local"}),
        (("lost", 1), ("ok", 1000), {"store cmp1 down"}),
        (("lost", 600), ("ok", 20), {"store cmp1 down"}),
        (("lost", 600), ("ok", 61), {"store cmp1 down local"}),
        (("lost", 600), ("lost", 600), {"store cmp1 down", "store cmp2 down"}),
        (("error", 600), ("ok", 1000), {"store cmp1 degraded"}),
        (("pending", 1), ("ok", 1000), {"store cmp1 unknown"}),
    ],
    ids=["cable", "begins", "just-back", "stays-behind", "outage", "wrong-key", "started"],
)
def test_stores(own, other, expected):
    reports = healthy()
    for host, each in (("cmp1", own), ("cmp2", other)):
        reports[host]["checks"]["store servers"] = result(None, *each)
    assert faults(reports) == expected


@settings(derandomize=True, max_examples=40, deadline=None)
@given(st.integers(0, paths.SKEW), st.integers(10, 200), st.integers(0, paths.CALM))
def test_an_outage_of_the_store_is_never_local(noticed_later, lasts, back_later):
    """The first host is the first to notice it, and the last to reconnect."""
    reports = healthy()
    for now in range(lasts + back_later):
        other = ("ok", 1000) if now < noticed_later else ("lost", now) if now < lasts else ("ok", now - lasts)
        reports["cmp1"]["checks"]["store servers"] = result(None, "lost", now)
        reports["cmp2"]["checks"]["store servers"] = result(None, *other)
        assert not any(each.is_local for each in conditions(reports))


@pytest.mark.parametrize(
    ("rounds", "expected"),
    [
        ((-4, 100, 100), {"uplink cmp1 degraded local"}),
        ((-3, 100, 100), set()),
        ((-50, -50, -50), {"router down"}),
        ((-50, 2, 1), set()),
        ((None, -50, -50), {"uplink cmp1 degraded local", "router down"}),
        ((None, None, None), {"gateways down", "router down", *(f"uplink {each} degraded" for each in GATEWAYS)}),
    ],
    ids=["silent", "lossy", "router-down", "router-returns", "carrier", "switch-down"],
)
def test_uplinks(rounds, expected):
    reports = healthy()
    for host, count in zip(GATEWAYS, rounds, strict=True):
        reports[host]["uplinks"]["public"] |= {"carrier": count is not None, "routers": {ROUTER: count or -9}}
    assert faults(reports) == expected


def test_one_missing_vlan_moves_only_its_routers():
    reports, tagged = healthy(), "192.0.2.1 in VLAN 7"
    for host in GATEWAYS:
        reports[host]["uplinks"]["public"]["routers"][tagged] = -9 if host == "cmp1" else 9
    provider = paths.Provider("public", reports)
    assert (provider.can_forward("cmp1", [ROUTER]), provider.can_forward("cmp1", [tagged])) == (True, False)
    assert faults(reports) == {"uplink cmp1 degraded"}


@pytest.mark.parametrize(
    ("own", "expected"),
    [
        (((0, ["cmp2", "ctl3"], False), (1, ["cmp1"]), (1, ["cmp1"])), {"cmp1 down local"}),
        (((0, ["cmp2", "ctl3"], True), (1, ["cmp1"]), (1, ["cmp1"])), {"cmp1 down local"}),
        (((1, ["cmp2"]), (1, ["cmp1"]), ()), {"cmp1 degraded"}),
        (((0,), (0, [], False), (0,)), {"cmp2 degraded local"}),
        (((0, [], False),) * 3, {f"{each} warning" for each in GATEWAYS}),
        ([(0, {*GATEWAYS} - {each}, False) for each in GATEWAYS], {"cmp1 down", "cmp2 degraded", "ctl3 degraded"}),
    ],
    ids=["cable", "port-filtered", "one-pair", "no-router", "pings-filtered", "network-down"],
)
def test_tunnels(own, expected):
    reports = healthy()
    for host, each in zip(GATEWAYS, own, strict=True):
        reports[host]["checks"]["tunnels"] = tunnels(host, *each)
    assert faults(reports) == {f"tunnels {each}" for each in expected}


def test_only_the_only_controller_with_a_full_disk_may_leave():
    reports = healthy()
    reports["ctl1"]["checks"]["root"] = result(None, "error")
    assert faults(reports) == {"root ctl1 degraded local"}
    reports["ctl2"]["checks"]["root"] = result(None, "error")
    assert faults(reports) == {"root ctl1 degraded", "root ctl2 degraded"}


@pytest.mark.parametrize(
    ("check", "available", "expected"),
    [
        ("RECENT_CRASH", 50, {"ceph warning"}),
        ("SLOW_OPS", 50, {"ceph down"}),
        ("PG_DEGRADED", 5, {"ceph degraded", "space warning"}),
        ("OSD_FULL", 0, {"ceph down", "space down"}),
    ],
)
def test_the_health_of_ceph(check, available, expected):
    said = "251 slow ops, oldest one blocked for 593 sec, osd.0 has slow ops"
    reports, pool = healthy(), {"used": 50, "available": available, "weakness": ""}
    reports["ctl2"]["checks"]["ceph"] = result({"checks": {check: ["HEALTH_WARN", said]}, "pools": {"vms": pool}})
    assert faults(reports) == expected


@pytest.mark.parametrize(
    ("size", "least", "choices", "survives"),
    [
        (3, 2, [("host", 0)], True),
        (2, 2, [("host", 0)], False),
        (3, 2, [("osd", 0)], False),
        (3, 2, [("host", 0), ("osd", 1)], True),
        (6, 5, [("host", 3), ("osd", 2)], False),
    ],
)
def test_pools(size, least, choices, survives):
    steps = [{"op": "take"}, *({"op": "choose_firstn", "type": kind, "num": count} for kind, count in choices)]
    assert bool(ceph.weakness({"size": size, "min_size": least}, steps)) != survives


@pytest.mark.parametrize(
    ("age", "error", "expected"), [(5, "", set()), (5, "No valid host", {"canary down"}), (999, "", {"canary unknown"})]
)
def test_the_latest_run_of_the_canary_counts(monkeypatch, age, error, expected):
    monkeypatch.setitem(SETTINGS["ctl1"], "canary_overdue", 900)
    reports = healthy()
    reports["ctl1"]["checks"]["canary"] = result({"age": age + 60, "steps": {"login": [1, "of an earlier run"]}})
    reports["ctl2"]["checks"]["canary"] = result({"age": age, "steps": {"server": [9, error]}})
    assert faults(reports) == expected
