"""Where Pacemaker's scheduler runs resources after the loss of a link, and when programs can't start.

Skipped if `crm_simulate` isn't installed.
"""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest
from lxml import etree
from tests.programs import need

from quorate.cluster.loading import load
from quorate.design import cib, work_out
from quorate.proof.scheduler.steps import recovery_steps

from .test_cib import run, save, settle, transition

NODES = ("ctl1", "ctl2", "ctl3")
FILE = b"""
cluster: lab
nodes: [ctl1, ctl2, ctl3]
services: {database: , messaging: {replicated_by: drbd}, identity: , image: }
"""
VOLUMES = ("database", "messaging", "image")
LINK, BANNED = "link-management", "fail-count-image-api#start_0"
CURRENT, STALE = "10000", "5"
"""Promotion scores of ocf:linbit:drbd for an up-to-date replica, and for one that is only consistent."""


def before_the_start(file: bytes) -> etree._Element:
    """The CIB with the whole design, before any resource has started."""
    nodes = "".join(f'<node id="{number}" uname="{name}"/>' for number, name in enumerate(NODES, 1))
    states = "".join(
        f'<node_state id="{number}" uname="{name}" in_ccm="true" crmd="online" join="member" expected="member">'
        f'<transient_attributes id="{number}"><instance_attributes id="status-{number}"/></transient_attributes>'
        f'<lrm id="{number}"><lrm_resources/></lrm></node_state>'
        for number, name in enumerate(NODES, 1)
    )
    empty = etree.fromstring(f"""
        <cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="7" num_updates="3" admin_epoch="0"
             have-quorum="1" dc-uuid="3"><configuration><crm_config/><nodes>{nodes}</nodes><resources/><constraints/>
        </configuration><status>{states}</status></cib>""")
    return cib.merge(empty, work_out(load(file, "lab.yaml")))


@pytest.fixture(scope="module")
def started(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A folder with the CIB after all resources have started."""
    need("crm_simulate")
    folder = tmp_path_factory.mktemp("started")
    document = before_the_start(FILE)
    for volume in VOLUMES:
        set_(document, f"master-{volume}-drbd", {"ctl1": CURRENT, "ctl2": CURRENT})
    save(document, folder)
    after(folder, folder, {})
    yield folder


def set_(document: etree._Element, attribute: str, values: Mapping[str, str]) -> None:
    """Sets a transient node attribute."""
    for state in document.iterfind("status/node_state"):
        (pairs,) = state.iterfind("transient_attributes/instance_attributes")
        name = str(state.get("uname"))
        for pair in pairs.findall(f"nvpair[@name='{attribute}']"):
            pairs.remove(pair)
        if name in values:
            words = {"id": f"{name}-{attribute}", "name": attribute, "value": values[name]}
            etree.SubElement(pairs, "nvpair", words)


def after(started: Path, folder: Path, attributes: Mapping[str, Mapping[str, str]]) -> list[str]:
    """The scheduler's actions after attributes have changed. Their values are by node."""
    document = etree.parse(started / "cib.xml").getroot()
    for name, values in attributes.items():
        set_(document, name, values)
    save(document, folder)
    actions: list[str] = []
    for _ in range(8):
        new = moves(transition(folder))
        actions += new
        if not new:
            break
    return actions


def moves(actions: list[str]) -> list[str]:
    """Only actions that start, stop, promote, demote or fence."""
    return [each for each in actions if {"start", "stop", "promote", "demote", "Fencing"} & {*each.split()}]


def holder(started: Path, resource: str) -> str:
    """The node on which a resource is started or promoted."""
    shown = run("crm_simulate", "-x", started / "cib.xml", "--output-as=xml")
    root = etree.fromstring(shown.stdout.encode())
    return next(
        str(node.get("name"))
        for each in root.iterfind(f"cluster_status/resources//resource[@id='{resource}']")
        if each.get("role") in ("Started", "Promoted")
        for node in each.iterfind("node")
    )


def dead(*nodes: str) -> dict[str, str]:
    """The link attribute of all nodes: dead on these, live on the others."""
    return {name: "0" if name in nodes else "1" for name in NODES}


@pytest.mark.parametrize("volume", VOLUMES)
def test_resources_move_off_a_dead_link(started: Path, tmp_path: Path, volume: str) -> None:
    active = holder(started, f"{volume}-drbd")
    other = {"ctl1": "ctl2", "ctl2": "ctl1"}[active]
    actions = after(started, tmp_path, {LINK: dead(active)})
    assert f"{volume}-drbd demote on {active}" in actions
    assert f"{volume}-drbd promote on {other}" in actions
    assert f"{volume}-filesystem start on {other}" in actions
    if volume != "image":
        assert f"{volume}-address start on {other}" in actions
    # Resources with live links stay.
    for resource in [f"{each}-drbd" for each in VOLUMES] + ["front-address"]:
        if holder(started, resource) != active:
            assert not [each for each in actions if each.startswith(resource)]
    assert not [each for each in actions if "Fencing" in each or "api" in each or "balancer" in each]


def test_the_fence_devices_of_a_lost_node_start_after_the_address_of_the_front(started: Path, tmp_path: Path) -> None:
    """Their start runs the fence agent, which would slow down the fencing."""
    document = etree.parse(started / "cib.xml").getroot()
    for resource in ("front-address", "fence-ctl1"):
        place = {"id": f"with-{resource}", "rsc": resource, "node": "ctl3", "score": "INFINITY"}
        etree.SubElement(document.find("configuration/constraints"), "rsc_location", place)
    save(document, tmp_path)
    transition(tmp_path)
    actions = [each.partition(" on ")[0] for each in moves(transition(tmp_path, "--node-fail", "ctl3"))]
    assert actions.index("front-address start") < actions.index("fence-ctl1 start")


def test_the_address_of_the_front_moves_alone(started: Path, tmp_path: Path) -> None:
    active = holder(started, "front-address")
    elsewhere = [holder(started, f"{volume}-drbd") for volume in VOLUMES]
    actions = after(started, tmp_path, {LINK: dead(active)})
    assert f"front-address stop on {active}" in actions
    assert any(each.startswith("front-address start on") for each in actions)
    if active not in elsewhere:
        assert len(actions) == 2


@pytest.mark.parametrize(
    "link",
    [
        pytest.param(dead(*NODES), id="the whole network is dead"),
        pytest.param(dead(), id="all links are live"),
        pytest.param({}, id="no attributes"),
    ],
)
def test_nothing_moves_if_all_nodes_have_the_same_links(started: Path, tmp_path: Path, link: dict[str, str]) -> None:
    assert after(started, tmp_path, {LINK: link}) == []


@pytest.mark.parametrize("unset", NODES)
def test_a_missing_attribute_counts_as_a_live_link(started: Path, tmp_path: Path, unset: str) -> None:
    link = {name: value for name, value in dead().items() if name != unset}
    assert after(started, tmp_path, {LINK: link}) == []


@pytest.mark.parametrize("score", [STALE, "1000", None])
def test_a_dead_link_does_not_promote_an_outdated_replica(started: Path, tmp_path: Path, score: str | None) -> None:
    """1000: up to date but without its peer, so it may be outdated."""
    active = holder(started, "database-drbd")
    other = {"ctl1": "ctl2", "ctl2": "ctl1"}[active]
    scores = {active: CURRENT} | ({other: score} if score else {})
    actions = after(started, tmp_path, {LINK: dead(active), "master-database-drbd": scores})
    assert not [each for each in actions if each.startswith("database")]


def test_nothing_moves_when_a_link_returns(started: Path, tmp_path: Path) -> None:
    active = holder(started, "database-drbd")
    assert after(started, tmp_path, {LINK: dead(active)})
    assert after(tmp_path, tmp_path, {LINK: dead()}) == []


def test_images_move_to_a_node_where_glance_can_run(started: Path, tmp_path: Path) -> None:
    active = holder(started, "image-drbd")
    other = {"ctl1": "ctl2", "ctl2": "ctl1"}[active]
    actions = after(started, tmp_path, {BANNED: {active: "INFINITY"}})
    assert f"image-filesystem start on {other}" in actions
    assert not [each for each in actions if not each.startswith("image")]


def test_images_move_after_too_many_failures_of_glance(started: Path, tmp_path: Path) -> None:
    active = holder(started, "image-drbd")
    other = {"ctl1": "ctl2", "ctl2": "ctl1"}[active]
    actions = after(started, tmp_path, {"fail-count-image-api#monitor_10000": {active: "3"}})
    assert f"image-filesystem start on {other}" in actions


@pytest.mark.parametrize("token", ["1s", "5s"])
def test_rules_count_the_failures_of_monitors_that_exist(token: str) -> None:
    """Slow nodes have other intervals."""
    site = FILE.decode().replace("image: ", "image: , block-storage: {store: drbd}") + f"token: {token}"
    design = work_out(load(site.encode(), "lab.yaml"))
    monitors = {
        f"fail-count-{each.primitive.id}#monitor_{operation.interval}000"
        for each in design.resources
        for operation in each.primitive.operations
    }
    counted = {each.attribute for each in design.constraints if "#monitor" in getattr(each, "attribute", "")}
    assert len(counted) == 2
    assert counted <= monitors


def test_nothing_is_promoted_without_a_score_from_drbd(tmp_path: Path) -> None:
    """Not even because of a colocation."""
    actions = settle(before_the_start(FILE), tmp_path)
    actions += moves(transition(tmp_path))
    assert [each for each in actions if "image-drbd start" in each]
    assert not [each for each in actions if "promote" in each]


def test_images_stay_when_glance_can_run_on_the_old_node_again(started: Path, tmp_path: Path) -> None:
    active = holder(started, "image-drbd")
    assert after(started, tmp_path, {BANNED: {active: "INFINITY"}})
    (start,) = after(tmp_path, tmp_path, {BANNED: {}})
    assert start.startswith("image-api") and start.endswith(f"start on {active}")


@pytest.mark.parametrize(
    "failures",
    [
        pytest.param({BANNED: dict.fromkeys(NODES, "INFINITY")}, id="Glance can run nowhere"),
        pytest.param({"fail-count-image-api#monitor_10000": {"ctl1": "1", "ctl2": "1"}}, id="Glance failed once"),
    ],
)
def test_images_stay_if_glance_is_no_better_on_the_other_node(
    started: Path, tmp_path: Path, failures: dict[str, dict[str, str]]
) -> None:
    assert not [each for each in after(started, tmp_path, failures) if "drbd" in each or "filesystem" in each]


def test_outdated_images_are_not_promoted_for_glance(started: Path, tmp_path: Path) -> None:
    active = holder(started, "image-drbd")
    actions = after(started, tmp_path, {BANNED: {active: "INFINITY"}, "master-image-drbd": {active: CURRENT}})
    assert not [each for each in actions if "drbd" in each or "filesystem" in each]


ON_ADDRESS = [("database-address", "database-mariadb"), ("messaging-address", "messaging-broker")]


@pytest.mark.parametrize(("address", "program"), ON_ADDRESS)
def test_an_address_leaves_a_node_without_quorum_at_once(
    started: Path, tmp_path: Path, address: str, program: str
) -> None:
    document = etree.parse(started / "cib.xml").getroot()
    document.set("have-quorum", "false")
    save(document, tmp_path)
    active = holder(started, address)
    actions = transition(tmp_path)
    assert actions.index(f"{address} stop on {active}") < actions.index(f"{program} stop on {active}")


@pytest.mark.parametrize(("address", "program"), ON_ADDRESS)
def test_a_failed_address_restarts_without_its_server(
    started: Path, tmp_path: Path, address: str, program: str
) -> None:
    save(etree.parse(started / "cib.xml").getroot(), tmp_path)
    active = holder(started, address)
    actions = transition(tmp_path, "--op-inject", f"{address}_monitor_10000@{active}=7")
    assert f"{address} start on {active}" in actions
    assert not [each for each in actions if each.startswith(program)]


@pytest.mark.parametrize("brokers", [b"{replicated_by: drbd}", b""], ids=["one broker", "a broker on each node"])
def test_slow_services_start_after_the_database(tmp_path: Path, brokers: bytes) -> None:
    """Pacemaker finishes all actions that it has begun before it promotes DRBD."""
    document = before_the_start(FILE.replace(b"{replicated_by: drbd}", brokers))
    for volume in VOLUMES[1:]:
        set_(document, f"master-{volume}-drbd", {"ctl1": CURRENT, "ctl2": CURRENT})
    actions = settle(document, tmp_path)
    for slow in ("identity-api", *(() if brokers else ("messaging-broker",))):
        assert _starts("database-drbd", actions)[-1] < _starts(slow, actions)[0]
    set_(document, "master-database-drbd", {"ctl1": CURRENT, "ctl2": CURRENT})
    actions = settle(document, tmp_path)
    assert _starts("database-mariadb", actions)[-1] < _starts("messaging-broker", actions)[0]


def test_the_database_runs_before_another_volume_is_promoted(tmp_path: Path) -> None:
    """One node may take over all volumes, and services on the others need the database."""
    document = before_the_start(FILE)
    for volume in VOLUMES:
        set_(document, f"master-{volume}-drbd", {"ctl1": CURRENT})
    save(document, tmp_path)
    graph = tmp_path / "graph.xml"
    run("crm_simulate", "-x", tmp_path / "cib.xml", "--simulate", "--save-graph", graph)
    steps = recovery_steps(etree.parse(graph).getroot())
    served = [str(step) for step in steps].index("start database-mariadb on ctl1")
    promoted = {step.resource: step for step in steps if step.what == "promote"}
    for other in VOLUMES[1:]:
        assert served in promoted[f"{other}-drbd"].after


def ancestors(graph: Path, key: str) -> set[str]:
    """The actions that Pacemaker completes before another one, by operation key."""
    inputs = {
        synapse.find("action_set/*").get("operation_key"): {
            each.get("operation_key") for each in synapse.iterfind("inputs/trigger/*")
        }
        for synapse in etree.parse(graph).iterfind("synapse")
    }
    found, new = set[str](), {key}
    while new:
        found |= new
        new = {key for each in new for key in inputs.get(each, ()) if key} - found
    return found - {key}


@pytest.mark.parametrize("way", ["shutdown", "standby"])
def test_a_node_that_stops_first_gives_up_its_volumes(started: Path, tmp_path: Path, way: str) -> None:
    """The stop of a broker or an API takes longer than a failover."""
    active = holder(started, "database-drbd")
    document = etree.parse(started / "cib.xml").getroot()
    set_(document, way, {active: "1798030707" if way == "shutdown" else "on"})
    graph = tmp_path / "graph.xml"
    run("crm_simulate", "--xml-file", save(document, tmp_path), "--run", "--save-graph", graph)
    assert {key for key in ancestors(graph, "database-drbd_demote_0") if key.endswith("_stop_0")} == {
        "database-mariadb_stop_0",
        "database-filesystem_stop_0",
        "database-backing-disk_stop_0",
    }
    assert "database-mariadb_start_0" in ancestors(graph, "identity-api_stop_0")
    assert "database-mariadb_start_0" in ancestors(graph, "image-api_stop_0")
    if holder(started, "image-drbd") == active:
        assert "database-mariadb_start_0" in ancestors(graph, "image-drbd_demote_0")
        assert "image-drbd_promote_0" in ancestors(graph, "identity-api_stop_0")


def test_a_failed_database_does_not_block_other_volumes(started: Path, tmp_path: Path) -> None:
    document = etree.parse(started / "cib.xml").getroot()
    set_(document, "fail-count-database-mariadb#start_0", dict.fromkeys(NODES, "INFINITY"))
    set_(document, LINK, dead(active := holder(started, "image-drbd")))
    save(document, tmp_path)
    actions = transition(tmp_path) + transition(tmp_path)
    assert not _starts("database-mariadb", actions)
    assert [each for each in actions if each.startswith("image-drbd promote on") and not each.endswith(active)]


def _starts(resource: str, actions: list[str]) -> list[int]:
    """The positions of a resource's starts in the actions, including those of a clone's instances."""
    return [n for n, each in enumerate(actions) if re.match(rf"{resource}(:\d+)? start on", each)]


@pytest.mark.parametrize(
    "resource", ["database-mariadb", "database-address", "database-backing-disk", "messaging-broker"]
)
def test_a_failed_probe_does_not_stop_the_healthy_instance(started: Path, tmp_path: Path, resource: str) -> None:
    """A node boots, and a probe there times out. Pacemaker then assumes that the resource runs on two nodes."""
    active = holder(started, resource)
    other = {"ctl1": "ctl2", "ctl2": "ctl1", "ctl3": "ctl1"}[active]
    document = etree.parse(started / "cib.xml").getroot()
    (history,) = document.iterfind(f"status/node_state[@uname='{other}']/lrm/lrm_resources")
    history.clear()
    save(document, tmp_path)
    first = transition(tmp_path, f"--op-fail={resource}_monitor_0@{other}=1")
    assert f"{resource} monitor on {other}" in first
    actions = first + after(tmp_path, tmp_path, {})
    assert f"{resource} stop on {other}" in actions
    assert f"{resource} stop on {active}" not in actions


def test_crm_verify_accepts_the_rules(started: Path) -> None:
    verified = run("crm_verify", "-V", "-x", started / "cib.xml")
    assert (verified.returncode, verified.stdout + verified.stderr) == (0, "")


def test_in_a_standby_the_address_of_the_front_stops_after_the_services_have_moved(
    started: Path, tmp_path: Path
) -> None:
    """Its stop waits for requests, and they wait for the database."""
    active, document = holder(started, "database-drbd"), etree.parse(started / "cib.xml").getroot()
    place = {"id": "together", "rsc": "front-address", "node": active, "score": "INFINITY"}
    etree.SubElement(document.find("configuration/constraints"), "rsc_location", place)
    save(document, tmp_path)
    transition(tmp_path)
    assert holder(tmp_path, "front-address") == active
    actions = after(tmp_path, tmp_path, {"standby": {active: "on"}})
    stop = actions.index(f"front-address stop on {active}")
    assert any(each.startswith("database-mariadb start") for each in actions[:stop])
    assert f"front-balancer stop on {active}" in actions[stop:]
    start = next(place for place, each in enumerate(actions) if each.startswith("front-address start"))
    assert {f"identity-api stop on {active}", f"image-api stop on {active}"} <= {*actions[start:]}


@pytest.mark.needs("crm_simulate")
@pytest.mark.parametrize("example", ["cloud", "lab-galera"])
def test_the_orders_of_a_standby_form_no_loop(tmp_path: Path, example: str) -> None:
    """The scheduler fails if they do. The first node has all volumes, and the address of the front."""
    document = before_the_start((Path(__file__).parents[3] / f"examples/{example}.yaml").read_bytes())
    place = {"id": "together", "rsc": "front-address", "node": "ctl1", "score": "INFINITY"}
    etree.SubElement(document.find("configuration/constraints"), "rsc_location", place)
    save(document, tmp_path)
    scores = {f"master-{each}-drbd": {"ctl1": CURRENT, "ctl2": STALE} for each in ("database", "image", "volumes")}
    after(tmp_path, tmp_path, scores)
    assert "front-address stop on ctl1" in after(tmp_path, tmp_path, {"standby": {"ctl1": "on"}})
