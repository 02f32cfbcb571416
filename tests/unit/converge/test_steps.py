"""The differences that each step finds: none in a converged cluster, and each single deviation."""

import dataclasses
from collections.abc import Mapping
from typing import Any

import pytest

from quorate.converge import obstacles
from quorate.converge.plan import differing, requests
from quorate.hosts.facts import CommandOutput, DrbdState, FileState, HostState, UnitState
from quorate.steps import marks
from quorate.steps.step import Phase

from .settled import CLUSTER, DATA, DESIGN, EMPTY_CIB, STEPS, bare, lvm, secret, settled, spoilt


def due(view: Mapping[str, HostState]) -> list[str]:
    """The steps that are due, in order, as `host: title (reason)`."""
    return [f"{each.step.host or 'cluster'}: {each.step.title} ({each.why})" for each in differing(STEPS, view)]


def test_a_converged_cluster_has_no_differences_or_obstacles() -> None:
    assert due(settled()) == []
    assert obstacles.find(CLUSTER, DESIGN, settled()) == []


def test_a_new_cluster_is_built_in_a_safe_order() -> None:
    view = bare()
    assert obstacles.find(CLUSTER, DESIGN, view) == []
    planned = differing(STEPS, view)
    phases = [each.step.phase for each in planned]
    assert phases == sorted(phases, key=list(Phase).index)
    of_api_services = {Phase.SCHEMAS, Phase.MIGRATIONS, Phase.IDENTITY, Phase.CATALOGUE, Phase.SERVICES, Phase.RESTARTS}
    of_api_services.add(Phase.ENCRYPTION)
    of_changes = {Phase.PYTHON, Phase.AGENTS, Phase.MOVE, Phase.ADDRESSES, Phase.SYNCHRONISATION, Phase.ACCOUNTS}
    of_changes |= {Phase.LEFTOVERS, Phase.PASSWORDS, Phase.OLD_PASSWORDS}
    of_sites = {Phase.COMPUTE_NODES, Phase.STORES, Phase.NETWORKS, Phase.VOLUME_TYPES, Phase.SETTINGS}
    of_sites.add(Phase.OFFERINGS)
    assert set(phases) == set(Phase) - of_changes - of_api_services - of_sites
    on_ctl1 = [each.step.title for each in planned if each.step.host == "ctl1" and each.step.phase is Phase.VOLUMES]
    assert on_ctl1 == [
        f"create volume group quorate on {DATA}",
        "create logical volume quorate/database",
        "fill quorate/database with zeros",
        "create DRBD metadata of database",
    ]
    titles = [each.step.title for each in planned]
    assert titles.index("initialise volume database") < titles.index("start Corosync and Pacemaker")
    assert titles[-1] == "change the cluster's configuration", "no service may start before its data exists"
    assert "ctl3" not in {each.step.host for each in planned if each.step.phase is Phase.VOLUMES}


def test_without_python_only_its_installation_is_planned() -> None:
    view = bare() | {"ctl2": HostState("ctl2", python=False, release=settled()["ctl2"].release)}
    assert obstacles.find(CLUSTER, DESIGN, view) == []
    assert [line for line in due(view) if line.startswith("ctl2")] == [
        "ctl2: install python3 (missing; other differences on this host are only known afterwards)"
    ]


COROSYNC = "/etc/corosync/corosync.conf"
MARIADB = UnitState("loaded", "enabled", "active", False)


@pytest.mark.parametrize(
    ("host", "change", "expected"),
    [
        ("ctl3", {"packages": {}}, "ctl3: install packages (missing: corosync, pacemaker"),
        ("ctl1", {"files": {COROSYNC: None}}, f"ctl1: write {COROSYNC} (missing)"),
        (
            "ctl1",
            {"files": {COROSYNC: FileState("0" * 64, 0o644, "root", "root")}},
            f"ctl1: write {COROSYNC} (different content)",
        ),
        (
            "ctl2",
            {"units": {"drbd.service": UnitState("loaded", "enabled", "inactive", False)}},
            "drbd.service is enabled",
        ),
        (
            "ctl2",
            {"units": {"mariadb.service": UnitState("loaded", "disabled", "active", True)}},
            "systemd hasn't reloaded it",
        ),
        ("ctl2", {"pending": {marks.new_unit("mariadb.service")}}, "mariadb.service is newly installed"),
        ("ctl3", {"pending": {marks.new_unit("corosync.service")}}, "corosync.service was started by its installation"),
        (
            "ctl2",
            {"pending": {marks.unread_files("corosync.service")}},
            "reload Corosync (its files have changed on ctl2)",
        ),
        ("ctl2", {"pending": {marks.unread_files("drbd")}}, "ctl2: adjust DRBD to its configuration (a file"),
        (
            "ctl2",
            {"drbd": {0: DrbdState("StandAlone", "Primary", "Unknown", "UpToDate", "Outdated", None, 0)}},
            "ctl2: adjust DRBD to its configuration (disconnected from the peer: database)",
        ),
        (
            "ctl2",
            {
                "drbd": {0: DrbdState("Connected", "Secondary", "Primary", "Diskless", "UpToDate", None, 0)},
                "pending": {marks.new_disk("database")},
            },
            "ctl2: adjust DRBD to its configuration (not attached: the new disk of database)",
        ),
        (
            "ctl3",
            {"units": {"pacemaker.service": UnitState("loaded", "enabled", "failed", False)}},
            "ctl3: start Corosync and Pacemaker (not running: pacemaker.service)",
        ),
        ("ctl2", {"pending": {marks.new_disk("database")}}, "cluster: retry database-volume on ctl2"),
        ("ctl1", {"lvm": lvm("ctl1", None)}, "ctl1: create logical volume quorate/database"),
    ],
)
def test_each_deviation_is_found(host: str, change: dict[str, Any], expected: str) -> None:
    whole = settled()[host]
    for field, value in change.items():
        if isinstance(value, dict) and value:
            change[field] = {**getattr(whole, field), **value}
    found = due(spoilt(host, **change))
    assert expected in found[0], found
    assert {line.partition(":")[0] for line in found} <= {host, "cluster"}, "other hosts are not touched"


@pytest.mark.parametrize("change", [{"mode": 0o644}, {"owner": "mysql"}, {"group": "mysql"}])
def test_a_secret_with_a_wrong_owner_or_mode_is_written_again(change: dict[str, Any]) -> None:
    path = "/etc/corosync/authkey"
    files = dict(settled()["ctl1"].files)
    found = files[path]
    assert found is not None
    files[path] = dataclasses.replace(found, **change)
    assert due(spoilt("ctl1", files=files))[0].endswith(" instead of root:root 0400)")


def test_steps_show_no_secrets() -> None:
    everything = repr(STEPS) + repr(due(bare())) + repr([step.title for step in STEPS])
    assert "the secret" in secret("x").decode()
    assert "the secret" not in everything


def test_a_service_under_pacemaker_is_left_alone() -> None:
    units = {**settled()["ctl1"].units, "mariadb.service": UnitState("loaded", "disabled", "active", False)}
    assert due(spoilt("ctl1", units=units)) == []


def test_the_cluster_s_configuration_is_compared_by_what_is_ours() -> None:
    changed = {name: _with_cib(state, EMPTY_CIB) for name, state in settled().items()}
    _, line = due(changed)
    assert line.startswith("cluster: change the cluster's configuration (add ")
    assert "database-mariadb" in line

    def theirs(text: str) -> str:
        return text.replace(
            "</resources>", '<primitive id="theirs" class="ocf" provider="x" type="Dummy"/></resources>'
        )

    foreign = {name: _with_cib(state, theirs(state.outputs["cib"].stdout)) for name, state in settled().items()}
    assert due(foreign) == []

    def slower(text: str) -> str:
        monitor = 'id="database-mariadb-monitor-5s" name="monitor" interval="'
        assert f'{monitor}5s"' in text
        return text.replace(f'{monitor}5s"', f'{monitor}50s"')

    edited = {name: _with_cib(state, slower(state.outputs["cib"].stdout)) for name, state in settled().items()}
    assert due(edited) == ["cluster: change the cluster's configuration (change database-mariadb)"]


def test_a_volume_is_retried_after_it_was_configured() -> None:
    """A new volume of which one side has just joined: steps of hosts would run before those of the cluster."""
    view = spoilt("ctl2", pending=frozenset({marks.new_disk("database")}))
    found = due({name: _with_cib(state, EMPTY_CIB) for name, state in view.items()})
    assert [line.partition(" (")[0] for line in found] == [
        "cluster: log in to the fence devices",
        "cluster: change the cluster's configuration",
        "cluster: retry database-volume on ctl2",
    ]


def _with_cib(state: HostState, text: str) -> HostState:
    return dataclasses.replace(state, outputs={**state.outputs, "cib": CommandOutput(0, text, "")})


def test_a_minority_is_ignored() -> None:
    alone = settled()["ctl1"]
    minority = 'name="ctl1" with_quorum="false"'
    monitor = alone.outputs["crm_mon"].stdout.replace('name="ctl2" with_quorum="true"', minority)
    outputs = {"crm_mon": CommandOutput(0, monitor, ""), "cib": CommandOutput(0, EMPTY_CIB, "")}
    lost = dataclasses.replace(alone, outputs=outputs)
    assert due({**settled(), "ctl1": lost}) == []


def test_a_member_without_pacemaker_is_waited_for() -> None:
    view = settled()
    for name, state in view.items():
        monitor = state.outputs["crm_mon"].stdout.replace('name="ctl3" online="true"', 'name="ctl3" online="false"')
        view[name] = dataclasses.replace(state, outputs={**state.outputs, "crm_mon": CommandOutput(0, monitor, "")})
    assert due(view) == ["cluster: wait for quorum and a coordinator (not online: ctl3)"]


def test_one_inspection_has_the_facts_for_all_steps() -> None:
    found = requests(CLUSTER, STEPS)
    assert set(found) == set(DESIGN.hosts)
    ctl1 = found["ctl1"]
    assert ctl1.packages == set(DESIGN.hosts["ctl1"].packages)
    assert {file.path for file in DESIGN.hosts["ctl1"].files} <= ctl1.files
    assert {unit.name for unit in DESIGN.hosts["ctl1"].units} <= ctl1.units
    assert ctl1.devices == {DATA}
    assert ctl1.cluster == {"crm_mon", "cib", "links", "fencer"}
    assert ctl1.addresses == {"10.20.0.11", "10.22.0.11"}
    assert found["ctl3"].devices == frozenset()
    assert ctl1.as_json()["volume_group"] == "quorate"


CIB_FILE = "/var/lib/pacemaker/cib/cib.xml"
BEGIN = "write the cluster's initial configuration"


def test_the_initial_configuration_is_written_only_if_no_node_has_one() -> None:
    assert BEGIN in [each.step.title for each in differing(STEPS, bare())]
    for host in DESIGN.hosts:
        view = bare()
        has_one = {CIB_FILE: FileState("0" * 64, 0o600, "hacluster", "haclient")}
        view[host] = dataclasses.replace(view[host], files=has_one)
        assert BEGIN not in [each.step.title for each in differing(STEPS, view)]
