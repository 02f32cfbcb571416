import asyncio
import dataclasses
import re
from functools import partial
from types import SimpleNamespace

import pytest
from bench.failover import faults, measuring, split_brain, visit
from bench.failover.configurations import CONFIGURATIONS, crmsh, guide_2013, kolla, quorate
from bench.failover.trials import Injection
from bench.shared import waiting
from bench.shared.cluster_files import render
from bench.shared.place import Place

from quorate import live
from quorate.drill.clients import outage
from quorate.drill.clients.record import Outcome, Write
from quorate.errors import HostError, QuorateError
from quorate.live import settling
from quorate.progress import Silent


@pytest.fixture
def sites(tmp_path):
    """By configuration: the site of its lab, with secrets."""
    found = {name: visit.open_site(tmp_path, name) for name in CONFIGURATIONS if not name.endswith("-api")}
    for site in found.values():
        site.make_secrets()
    return found


def test_all_labs_have_the_same_nodes_and_image(tmp_path, sites):
    specs = [visit.specification(tmp_path, site) for site in sites.values()]
    assert len({spec.packages for spec in specs}) == 1
    assert {"crmsh", "keepalived", "haproxy", "drbd-utils"} <= set(specs[0].packages)
    assert len({tuple((machine.name, machine.links) for machine in spec.machines) for spec in specs}) == 1


@pytest.mark.parametrize("name", CONFIGURATIONS)
def test_a_configuration_has_the_service_of_each_of_its_faults(tmp_path, name):
    measured = {faults.service(fault) for fault in faults.FAULTS if faults.applies(CONFIGURATIONS[name], fault)}
    assert measured
    assert measured <= visit.open_site(tmp_path, name).design.services.keys()


def test_all_clients_use_the_same_address(sites):
    assert len({site.design.services["database"].socket for site in sites.values()}) == 1


@pytest.mark.parametrize("module", [crmsh, guide_2013])
def test_mariadb_runs_only_on_the_hosts_of_its_volume(sites, module):
    text = module.resources(sites["crmsh"])
    assert re.findall(r"^location \S+ ms_drbd -inf: (\S+)$", text, re.MULTILINE) == ["ctl3"]
    for name in ("p_ip", "p_fs", "p_drbd", "p_mysql"):
        assert f"primitive {name} " in text


def test_every_node_can_be_fenced_by_the_others(sites):
    text = crmsh.resources(sites["crmsh"])
    for number, name in enumerate(("ctl1", "ctl2", "ctl3"), start=11):
        password = sites["crmsh"].secrets.read(f"bmc-{name}").decode()
        assert f"pcmk_host_list={name} ip=10.29.0.{number} username=admin" in text
        assert f"password={password} " in text
        assert f"fence-{name} -inf: {name}" in text
    assert set(CONFIGURATIONS["crmsh"].fence_devices) == set(re.findall(r"^primitive (fence-\S+)", text, re.MULTILINE))


def test_corosync_has_a_link_on_each_network(sites):
    assert re.findall(r"ring\d_addr: (\S+)", render("corosync.conf", sites["crmsh"]))[:2] == [
        "10.20.0.11",
        "10.22.0.11",
    ]


def test_a_fault_waits_until_keystone_has_no_backlog():
    def is_ready(writes, now):
        seconds = measuring.warm_up("identity")
        return now > seconds and outage.steady([each for each in writes if each.ended <= now], now, seconds, 2, 0)

    def acknowledged(number, ended):
        return Write(number, number / 2, number / 2, ended, Outcome.ACKNOWLEDGED, 0)

    writes = [acknowledged(number, max(number / 2 + 1, 11 if number < 5 else 17)) for number in range(60)]
    assert not is_ready(writes, 11.5), "five answers at once, and 18 requests wait"
    assert not is_ready(writes, 16)
    assert is_ready(writes, 20)


def test_planned_work_that_has_not_begun_is_no_result():
    class Unmoved:
        async def active(self, _place):
            return "ctl1"

    def require_effect(fault, node):
        asyncio.run(measuring.require_effect(None, Unmoved(), Injection(fault, short=True), node))

    require_effect("switch-over", "ctl2")
    require_effect("mariadb-killed", "ctl1")
    for fault in ("switch-over", "move"):
        with pytest.raises(QuorateError, match="hadn't moved from ctl1"):
            require_effect(fault, "ctl1")


def test_planned_work_is_no_result_while_the_old_server_stops():
    class Stopping:
        async def active(self, _place):
            raise HostError("MariaDB is started on no node")

    with pytest.raises(QuorateError, match="hadn't moved from ctl1"):
        asyncio.run(measuring.require_effect(None, Stopping(), Injection("switch-over", short=True), "ctl1"))


def test_a_short_isolation_outlasts_the_slowest_detection():
    (token,) = (int(each.split()[1]) / 1000 for each in guide_2013.OPTIONS if each.startswith("token:"))
    consensus = 1.2 * token
    lasts = partial(measuring.lasts, configuration=CONFIGURATIONS["guide-2013"])
    assert lasts(Injection("active-isolated", short=True)) > token + consensus
    assert lasts(Injection("power-cut", short=True)) < lasts(Injection("power-cut"))


def test_a_short_switch_over_outlasts_the_move_of_fence_devices():
    """With `crmsh`, MariaDB stops 13 s after the standby if both devices were on its node."""
    assert measuring.lasts(Injection("switch-over", short=True), CONFIGURATIONS["crmsh"]) > 13


@pytest.mark.parametrize("fault", ["power-cut", "address-power-cut"])
def test_no_fault_hits_the_writer_and_the_address_of_galera_at_once(sites, fault):
    class AllOnFirst(Place):
        async def run(self, nodes, *argv, **_options):
            return [SimpleNamespace(stdout="ctl1" if node == "ctl1" else "") for node in nodes]

    with pytest.raises(HostError, match="ctl1 also has the address"):
        asyncio.run(faults.node_for(fault, CONFIGURATIONS["kolla"], AllOnFirst(sites["kolla"], None)))


def test_haproxy_prefers_the_first_server_of_kolla(sites):
    files = {file.path: file.content.decode() for file in kolla.files(sites["kolla"], "ctl2")}
    servers = re.findall(
        r"server (\S+) (\S+):3306 .* fall 5( backup)?$", files["/etc/haproxy/haproxy.cfg"], re.MULTILINE
    )
    assert servers == [("ctl1", "10.20.0.11", ""), ("ctl2", "10.20.0.12", " backup"), ("ctl3", "10.20.0.13", " backup")]
    assert "bind-address=10.20.0.12\n" in files[kolla.SETTINGS]
    assert "priority 2\n" in files["/etc/keepalived/keepalived.conf"]


def running(*, disk="UpToDate", server="Started"):
    """The state of `crmsh`, with one side of DRBD and MariaDB as given."""
    names = ("ctl1", "ctl2", "ctl3")
    started = ("p_fs", "p_ip", "fence-ctl1", "fence-ctl2", "fence-ctl3")
    return live.State(
        nodes={name: live.NodeState(name, reachable=True, online=True, unclean=False, standby=False) for name in names},
        quorate=True,
        dc="ctl1",
        resources=(
            *(live.ResourceState(name, "ctl1", "Started") for name in started),
            live.ResourceState("p_mysql", "ctl1", server),
            live.ResourceState("p_drbd", "", "Stopped"),  # the instance for the node without a replica
        ),
        replicas={
            "database": {
                "ctl1": live.Replica("Primary", "UpToDate", "Connected"),
                "ctl2": live.Replica("Secondary", disk, "Connected"),
            }
        },
        links={},
        fencing={},
        failed_actions=(),
        active={},
    )


@pytest.mark.parametrize(
    ("state", "missing"),
    [
        (running(), []),
        (running(disk="Inconsistent"), ["DRBD on ctl2 is Connected, Inconsistent"]),
        (running(server="Stopping"), ["p_mysql is Stopping on ctl1", "p_mysql isn't started"]),
    ],
)
def test_the_next_fault_waits_until_nothing_is_missing(sites, monkeypatch, state, missing):
    async def read(_hosts, _design):
        return state

    monkeypatch.setattr(live, "read", read)
    place = Place(sites["crmsh"], sites["crmsh"].hosts())
    assert asyncio.run(CONFIGURATIONS["crmsh"].missing(place)) == missing


def test_the_server_is_known_again_after_its_failures_are_cleared(sites, monkeypatch):
    coming = []

    async def read(_hosts, _design):
        return coming.pop(0) if coming else running()

    async def clean_up(_hosts, _design, _state):
        coming.extend([running(server="Stopped")] * 2)  # until the probe has ended

    monkeypatch.setattr(live, "read", read)
    monkeypatch.setattr(settling, "clean_up", clean_up)
    place = Place(sites["crmsh"], sites["crmsh"].hosts())
    asyncio.run(CONFIGURATIONS["crmsh"].tidy(place))
    assert asyncio.run(CONFIGURATIONS["crmsh"].active(place)) == "ctl1"


@pytest.mark.parametrize(("holder", "moves"), [("ctl2", True), ("ctl3", False)])
def test_the_address_leaves_the_writer_of_galera_before_the_next_fault(monkeypatch, sites, holder, moves):
    """Otherwise a fault of the writer would measure the loss of the address."""
    commands, holders = [], [holder]

    class Recording(Place):
        async def run(self, _nodes, *argv, **_options):
            commands.append(argv[1])
            holders.append("ctl3")

    async def read(_hosts, _design):
        address = live.ResourceState("database-address", holders[-1], "Started")
        return dataclasses.replace(running(), resources=(address,), active={"database": "ctl2"})

    monkeypatch.setattr(live, "read", read)
    asyncio.run(quorate.separate(Recording(sites["quorate-galera"], None)))
    assert commands == (["--ban", "--clear"] if moves else [])


@pytest.mark.parametrize(
    ("name", "fault", "resource"),
    [
        ("quorate-galera", "address-power-cut", "database-address"),
        ("quorate-drbd-api", "api-power-cut", "front-address"),
    ],
)
def test_the_start_of_a_lost_address_is_a_phase(tmp_path, name, fault, resource):
    _, message = faults.signs(fault, CONFIGURATIONS[name], visit.open_site(tmp_path, name))["address"]
    assert re.search(message, f"Result of start operation for {resource} on ctl2: OK")


@pytest.mark.parametrize(
    ("connections", "commands"),
    [
        (("StandAlone", "StandAlone"), ["ctl2: connect --discard-my-data", "ctl1: connect"]),
        (("WFConnection", "StandAlone"), ["ctl1: disconnect", "ctl2: connect --discard-my-data", "ctl1: connect"]),
        (("WFConnection", "WFConnection"), []),
    ],
)
def test_the_repair_of_a_split_brain_keeps_the_data_of_the_active_node(sites, monkeypatch, connections, commands):
    ran = []

    class Recording(Place):
        async def run(self, nodes, *argv, **_options):
            ran.extend(f"{node}: {' '.join(argv[1:-1])}" for node in nodes)

    async def read(_hosts, _design):
        state = running()
        if not ran:
            sides = state.replicas["database"]
            for node, connection in zip(("ctl1", "ctl2"), connections, strict=True):
                sides[node] = dataclasses.replace(sides[node], connection=connection)
        return state

    monkeypatch.setattr(live, "read", read)
    monkeypatch.setattr(split_brain, "settled", partial(waiting.settled, every=0))
    place = Recording(sites["crmsh"], sites["crmsh"].hosts())
    assert asyncio.run(split_brain.repaired(place, CONFIGURATIONS["crmsh"], Silent())) == bool(commands)
    assert ran == commands
