"""The messaging blueprint, with a cluster of brokers and with a single one."""

import re

import pytest

from quorate import node
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster, Messaging
from quorate.services import messaging
from quorate.services.messaging import rabbitmq
from quorate.services.parts import Clone, File, Location, Order, Part, Primitive, Reach, Secret

WAYS = ["quorum", "drbd"]


def built(way: str, others: str = "") -> tuple[Messaging, Cluster, Part]:
    text = f"cluster: lab\nnodes: [ctl1, ctl2, ctl3, ctl4]\nservices: {{messaging: {{replicated_by: {way}}}{others}}}\n"
    cluster = load(text.encode(), "lab.yaml")
    service = cluster.services.messaging
    assert service
    return service, cluster, messaging.blueprint(service, cluster)


def file(part: Part, host: str, path: str) -> File:
    (found,) = [file for file in part.files[host] if file.path == path]
    return found


def text(part: Part, host: str, path: str) -> str:
    return "".join(piece if isinstance(piece, str) else f"<{piece.name}>" for piece in file(part, host, path).content)


def settings(part: Part, host: str) -> dict[str, str]:
    lines = text(part, host, "/etc/rabbitmq/rabbitmq.conf").splitlines()
    return dict(line.split(" = ", 1) for line in lines if line and not line.startswith("#"))


def test_brokers_start_together_on_their_hosts_only() -> None:
    service, _, part = built("quorum")
    assert service.on == ("ctl1", "ctl2", "ctl3")
    (clone,) = part.resources
    assert isinstance(clone, Clone)
    assert clone.meta == {"interleave": "true", "ordered": "false", "clone-max": "3", "clone-node-max": "1"}
    assert [(each.node, each.score) for each in part.constraints if isinstance(each, Location)] == [
        ("ctl4", "-INFINITY")
    ]


def test_every_broker_knows_the_addresses_of_all_others() -> None:
    service, cluster, part = built("quorum")
    for host in service.on:
        conf = settings(part, host)
        members = [value for key, value in conf.items() if "classic_config.nodes" in key]
        assert members == ["rabbit@ctl1", "rabbit@ctl2", "rabbit@ctl3"]
        assert conf["cluster_partition_handling"] == "pause_minority"
        table = text(part, host, "/etc/rabbitmq/erl_inetrc")
        known = dict(re.findall(r'\{host, \{([\d,]+)\}, \["(\w+)"\]\}', table))
        assert {name: address.replace(",", ".") for address, name in known.items()} == {
            each: str(cluster.internal_address(each)) for each in service.on
        }
        assert f"NODENAME=rabbit@{host}\n" in text(part, host, "/etc/rabbitmq/rabbitmq-env.conf")


def test_a_broker_without_data_joins_one_of_the_others() -> None:
    drop_in = f"/etc/systemd/system/{rabbitmq.UNIT}.d/quorate.conf"
    service, cluster, part = built("quorum")
    one, _, three = (f"rabbit@{host}={cluster.internal_address(host)}:5671" for host in service.on)
    command = f"ExecStartPre=/usr/lib/quorate/find-peer /var/lib/rabbitmq/mnesia rabbit@ctl2 {one} {three}\n"
    assert command in text(part, "ctl2", drop_in)
    assert file(part, "ctl2", "/usr/lib/quorate/find-peer").mode == 0o755
    _, _, single = built("drbd")
    assert "find-peer" not in text(single, "ctl2", drop_in)


@pytest.mark.parametrize("way", WAYS)
def test_brokers_listen_on_single_addresses_and_clients_use_tls(way: str) -> None:
    service, cluster, part = built(way)
    for host in service.on:
        listeners = [each for each in part.listeners[host] if each.process in ("beam.smp", "epmd")]
        assert {each.port for each in listeners if each.reach is Reach.CLIENTS} == {5671}
        own = {"127.0.0.1", str(cluster.internal_address(host)), *([str(service.vip.ip)] if service.vip else [])}
        assert {each.address for each in listeners} <= own
        assert all((each.address == "127.0.0.1") == (each.reach is Reach.HOST) for each in listeners)
        conf = settings(part, host)
        listens = {value for key, value in conf.items() if key.startswith("listeners.")}
        assert listens == {f"{each.address}:{each.port}" for each in listeners if each.port in (5671, 5672)}
        socket = text(part, host, "/etc/systemd/system/epmd.socket.d/quorate.conf")
        assert set(re.findall(r"ListenStream=(.+)", socket)) == {
            f"{each.address}:{each.port}" for each in listeners if each.process == "epmd"
        }
        assert "ListenStream=\n" in socket, "removes Debian's own addresses"
        (distribution,) = [each.address for each in listeners if each.port == rabbitmq.DISTRIBUTION_PORT]
        environment = text(part, host, "/etc/rabbitmq/rabbitmq-env.conf")
        assert f"inet_dist_use_interface {{{distribution.replace('.', ',')}}}" in environment


@pytest.mark.parametrize("way", WAYS)
def test_only_rabbitmq_can_read_its_secrets(way: str) -> None:
    service, _, part = built(way)
    for host in service.on:
        for each in part.files[host]:
            names = {piece.name for piece in each.content if isinstance(piece, Secret)}
            if names - {"tls-ca"}:
                assert each.mode & 0o007 == 0, each.path
        cookie = file(part, host, "/var/lib/rabbitmq/.erlang.cookie")
        assert (cookie.mode, cookie.owner, cookie.group) == (0o400, "rabbitmq", "rabbitmq")
        assert cookie.content == (Secret("messaging-cookie"),)
        assert text(part, host, rabbitmq.ACCOUNT).startswith(
            "default_user = openstack\ndefault_pass = <messaging-openstack>\n"
        )
        assert not file(part, host, rabbitmq.ACCOUNT).restarts, "running brokers already have the account"
        assert settings(part, host)["anonymous_login_user"] == "none"


def test_the_single_broker_is_the_same_on_both_hosts() -> None:
    service, _, part = built("drbd")
    assert service.on == ("ctl1", "ctl2")
    one, other = (
        {each.path: each.content for each in part.files[host] if each.path != rabbitmq.CERTIFICATE}
        for host in service.on
    )
    assert one == other
    assert "NODENAME=rabbit@messaging\n" in text(part, "ctl1", "/etc/rabbitmq/rabbitmq-env.conf")
    assert '["messaging"]' in text(part, "ctl1", "/etc/rabbitmq/erl_inetrc")
    assert not [key for key in settings(part, "ctl1") if key.startswith("cluster_formation")]


def test_a_returning_replica_gets_its_missing_entries_at_once() -> None:
    path = "/etc/rabbitmq/rabbitmq-env.conf"
    arguments = '"-kernel net_ticktime 15 -rabbit quorum_max_append_entries_rpc_batch_size 4096"'
    assert f"SERVER_ADDITIONAL_ERL_ARGS={arguments}\n" in text(built("quorum")[2], "ctl1", path)
    # A single broker has no other replica, and a changed file would ask for its restart, which is an outage.
    assert 'SERVER_ADDITIONAL_ERL_ARGS="-kernel net_ticktime 15"\n' in text(built("drbd")[2], "ctl1", path)


def test_the_single_broker_starts_after_its_file_system_and_address() -> None:
    _, _, part = built("drbd")
    (volume,) = part.volumes
    assert (volume.mountpoint, volume.minor, volume.port) == ("/var/lib/rabbitmq/mnesia", 1, 7789)
    firsts = {each.first for each in part.constraints if isinstance(each, Order) and each.then == "messaging-broker"}
    assert firsts == {"messaging-filesystem", "messaging-address"}
    assert not rabbitmq.COOKIE.startswith(f"{volume.mountpoint}/"), "the mount would hide the cookie"


@pytest.mark.parametrize("way", WAYS)
def test_the_time_outs_of_agent_pacemaker_and_systemd_fit_together(way: str) -> None:
    _, _, part = built(way)
    resources = [each.primitive if isinstance(each, Clone) else each for each in part.resources]
    (broker,) = [each for each in resources if isinstance(each, Primitive) and each.id == "messaging-broker"]
    timeouts = {each.name: each.timeout for each in broker.operations}
    assert int(broker.parameters["patience"]) < timeouts["start"]
    seconds = {key: int(value) for key, value in re.findall(r"(Timeout\w+Sec)=(\d+)", rabbitmq.DROP_IN)}
    assert seconds["TimeoutStopSec"] < timeouts["stop"]
    assert timeouts["start"] < seconds["TimeoutStartSec"], "systemd doesn't kill a broker that waits for its peers"


@pytest.mark.parametrize(
    ("way", "hosts"),
    [("quorum", ["{0}", "{1}", "{2}"]), ("drbd", ["{vip}"])],
)
def test_services_have_the_addresses_of_all_brokers(way: str, hosts: list[str]) -> None:
    service, cluster, part = built(way, ", database: , identity: , network: ")
    addresses = [str(cluster.internal_address(host)) for host in service.on]
    expected = [each.format(*addresses, vip=service.vip.ip if service.vip else "") for each in hosts]
    pieces = messaging.transport("network", cluster)
    assert Secret("messaging-network") in pieces
    first = "".join(each if isinstance(each, str) else "SECRET" for each in pieces).splitlines()[0]
    url = ",".join(f"neutron-SECRET:SECRET@{address}:5671" for address in expected)
    assert first == f"transport_url = rabbit://{url}/"
    (served,) = part.services
    assert [str(each) for each in served.addresses] == expected


def test_the_owner_of_a_brokers_data() -> None:
    assert rabbitmq.data_owner(None, None) is None
    assert rabbitmq.data_owner("lab\n", "[khepri_db].") == "lab"
    assert rabbitmq.data_owner("atlas\n", None) == "atlas"
    assert rabbitmq.data_owner(None, "[].") == "a cluster that Quorate didn't make"


@pytest.mark.parametrize(
    ("way", "name"), [("quorum", "rabbit@ctl2-feature_flags"), ("drbd", "rabbit@messaging-feature_flags")]
)
def test_every_broker_starts_with_a_list_of_feature_flags(way: str, name: str) -> None:
    service, _, part = built(way)
    assert rabbitmq.features_path(service, "ctl2") == f"/var/lib/rabbitmq/mnesia/{name}"
    features = text(part, "ctl2", f"/etc/quorate/messaging/{name}")
    assert features.startswith("['classic_mirrored_queue_version',\n '")
    assert "'khepri_db'" in features
    assert f'"seed", "{rabbitmq.SEED}"' in node.source("agents/rabbitmq"), "the agent's default"
