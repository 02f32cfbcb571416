"""The rules that all OpenStack services must follow, and some details of single services."""

import configparser
import itertools
import re
import shlex
import subprocess
from pathlib import Path
from typing import Any

import pytest
from tests.port_table import documented, port_of
from tests.programs import need

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster, ObjectStore, ProviderNetwork
from quorate.design import work_out
from quorate.services import dashboard, identity, network
from quorate.services.blocks import fingerprints
from quorate.services.openstack import memcached
from quorate.services.openstack.programs import FOURTH_PROCESSOR
from quorate.services.parts import Order, Reach, Secret
from quorate.services.registry import CACHE_USERS

from .blueprints import ALL, clones, part, text
from .test_hypervisor import cluster as with_compute_nodes


def values(unit: str, name: str) -> list[str]:
    """The words of a setting in a unit file."""
    return [word for found in re.findall(rf"^{name}=(.*)$", unit, re.MULTILINE) for word in found.split()]


def units_of(name: str, cluster: Cluster) -> dict[str, str]:
    """The unit files of a service's OpenStack programs by name."""
    files = (file for file in part(name, cluster).files["ctl1"] if not file.path.endswith(network.ovn.RECONNECT))
    return {file.path.rpartition("/")[2]: text(file) for file in files if file.path.endswith(".service")}


def configuration(name: str, cluster: Cluster) -> str:
    """The main configuration file of a service."""
    (conf,) = (each for each in part(name, cluster).files["ctl1"] if each.path.endswith(".conf") and each.mode == 0o640)
    return text(conf)


@pytest.mark.parametrize("name", ALL)
def test_only_the_service_can_read_its_secrets(whole: Cluster, name: str) -> None:
    files = itertools.chain(*part(name, whole).files.values())
    public = {(Secret("tls-ca"),), (Secret("internal-ca"),)}  # stored with the secrets, but public
    secret = [file for file in files if any(isinstance(p, Secret) for p in file.content) and file.content not in public]
    assert secret
    for file in secret:
        if file.path.startswith(("/etc/drbd.d/", fingerprints.FOLDER)):
            assert file.mode == 0o600
        else:
            assert (file.mode, file.owner) == (0o640, "root")
            assert file.group not in ("root", "nogroup")


@pytest.mark.parametrize("name", ALL)
def test_only_pacemaker_starts_its_programs(whole: Cluster, name: str) -> None:
    built = part(name, whole)
    units = {clone.primitive.parameters["unit"] for clone in clones(built)}
    assert units
    for host in built.units:
        assert {unit.name for unit in built.units[host] if not unit.enabled} >= units
        files = {file.path: text(file) for file in built.files[host]}
        for unit in units:
            written = files[f"/etc/systemd/system/{unit}"]
            assert "\nRestart=no\n" in written
            assert "Wants=" not in written, "Debian's units would start a database and a broker"
        # systemd runs the others beside them.
        upheld = [name for unit in units for name in values(files[f"/etc/systemd/system/{unit}"], "Upholds")]
        beside = {unit.name: unit.beside for unit in built.units[host] if unit.beside in units}
        assert sorted(upheld) == sorted(beside)
        for worker, first in beside.items():
            written = files[f"/etc/systemd/system/{worker}"]
            assert values(written, "PartOf") == values(written, "After") == [first]
            assert worker in values(files[f"/etc/systemd/system/{first}"], "Upholds")
        assert units | beside.keys() == units_of(name, whole).keys()


@pytest.mark.parametrize("name", ALL)
def test_it_listens_and_is_monitored_on_internal_addresses(whole: Cluster, name: str) -> None:
    built = part(name, whole)
    for host in built.listeners:
        listeners = [one for one in built.listeners[host] if one.process == "uwsgi-core"]
        reaches = {listener.address: listener.reach for listener in listeners}
        assert reaches == {str(whole.internal_address(host)): Reach.CLUSTER, "127.0.0.1": Reach.HOST}
        sockets = {
            address
            for file in built.files[host]
            if file.path.startswith("/etc/quorate/uwsgi/")
            for address in re.findall(r"^https?-socket = ([\d.:]+)", text(file), re.MULTILINE)
        }
        assert sockets == {f"{listener.address}:{listener.port}" for listener in listeners}
    asked = [clone.primitive.parameters["url"] for clone in clones(built)]
    assert all(url.startswith("http://127.0.0.1:") for url in asked if url)
    for backend in built.backends:
        assert set(backend.servers) == set(built.listeners)


@pytest.mark.parametrize("name", ALL)
def test_the_front_reserves_threads_for_monitors(whole: Cluster, name: str) -> None:
    built = part(name, whole)
    for backend in (each for each in built.backends if not each.console_of):
        port = next(iter(backend.servers.values())).partition(":")[2]
        written = (text(file) for file in built.files["ctl1"] if file.path.startswith("/etc/quorate/uwsgi/"))
        ini = next(each for each in written if f":{port}\n" in each)
        at_least = min(int(number) for number in re.findall(r"^processes = (\d+)$", ini, re.MULTILINE))
        (threads,) = re.findall(r"^threads = (\d+)$", ini, re.MULTILINE)
        assert backend.max_requests == at_least * int(threads) - 2


@pytest.mark.parametrize("name", ["compute", "network"])
@pytest.mark.parametrize(
    ("keys", "size", "count"),
    [
        ("", 1, 8),
        ("", 4, 32),
        ("processes: 5", 4, 5),
        ("max_processes: 12", 2, 12),
        ("processes: 5, max_processes: 64", 3, 15),
    ],
)
def test_the_processes_of_an_api_with_single_threads(name: str, keys: str, size: int, count: int) -> None:
    services = "database: , messaging: , identity: , image: , placement: , compute: , network: "
    services = services.replace(f"{name}: ", f"{name}: {{{keys}}}")
    site = load(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {{{services}}}\n".encode(), "lab.yaml")
    site = site.model_copy(update={"size": size})
    built = part(name, site)
    (ini,) = (text(file) for file in built.files["ctl1"] if file.path.endswith(f"/{name}-api.ini"))
    assert f"\nprocesses = {count}\n" in ini
    assert built.backends[0].max_requests == count - 2
    assert name != "network" or f"\napi_workers = {count}\n" in configuration(name, site)


@pytest.mark.parametrize("name", ALL)
def test_its_servers_have_the_certificate_that_haproxy_expects(whole: Cluster, name: str) -> None:
    built = part(name, whole)
    files = {file.path: file for file in built.files["ctl1"]}
    inis = "".join(text(file) for path, file in files.items() if path.startswith("/etc/quorate/uwsgi/"))
    listening = {
        address: (certificate, key)
        for address, certificate, key in re.findall(r"^https-socket = (.*),(.*),(.*)$", inis, re.MULTILINE)
    }
    assert built.backends
    for backend in (each for each in built.backends if not each.console_of):
        for path in listening[backend.servers["ctl1"]]:
            assert files[path].content == (Secret(f"internal-{backend.certificate}"),)


@pytest.mark.parametrize("name", ALL)
def test_orders_between_services_are_advisory(whole: Cluster, name: str) -> None:
    own = {clone.id for clone in clones(part(name, whole))}
    orders = [one for one in part(name, whole).constraints if isinstance(one, Order) and one.then in own]
    assert {one.kind for one in orders} == {"Optional"}
    firsts = {one.first for one in orders}
    assert "database-mariadb" in firsts
    assert firsts.isdisjoint(own)


def test_services_start_in_order(whole: Cluster) -> None:
    firsts = {
        name: {one.first for one in part(name, whole).constraints if isinstance(one, Order) and one.kind == "Optional"}
        for name in ALL
    }
    assert firsts["identity"] == {"database-volume", "database-mariadb"}
    assert firsts["image"] == firsts["identity"] | {"identity-api-clone"}
    assert firsts["placement"] == firsts["dashboard"] == firsts["image"] | {"image-api-clone"}
    assert firsts["compute"] == firsts["placement"] | {"messaging-broker-clone"}
    assert firsts["network"] == firsts["compute"] | {"compute-api-clone"}
    assert firsts["block-storage"] == firsts["network"] | {"network-api-clone"}


@pytest.mark.parametrize("name", ALL)
def test_its_configuration_is_a_valid_ini_file(whole: Cluster, name: str) -> None:
    built = part(name, whole)
    for file in built.files["ctl1"]:
        if file.path.endswith(".conf") and file.mode == 0o640:
            parser = configparser.RawConfigParser(strict=True)
            parser.read_string(text(file).replace("policy_dirs = policy.d\n", ""))  # it may be repeated
            databases = [section for section in parser.sections() if parser.has_option(section, "connection")]
            assert databases
            for section in databases:
                url = parser.get(section, "connection")
                where = rf"mysql\+pymysql://(\w+):<sql-{name}>@10\.20\.0\.20:3306/\1"
                user = re.fullmatch(where + r"\?charset=utf8&ssl_ca=/etc/quorate/tls/internal-ca\.pem", url)
                assert user
                assert user[1] in {schema.name for schema in built.schemas}
    for schema in built.schemas:
        assert schema.secret == ("dashboard-key" if name == "dashboard" else f"sql-{name}")
        assert schema.hosts == tuple(built.units)


def test_the_units_set_time_outs_for_all_databases(whole: Cluster) -> None:
    for name in ALL:
        built = part(name, whole)
        configured = {
            section.upper()
            for file in built.files["ctl1"]
            if file.path.endswith(".conf") and file.mode == 0o640
            for section in re.findall(r"^\[(\w+)\]\nconnection = ", text(file), re.MULTILINE)
        }
        for unit in units_of(name, whole).values():
            assert set(re.findall(r"^Environment=OS_(\w+)__CONNECTION_PARAMETERS=", unit, re.M)) == configured


def test_only_one_volume_service_of_cinder_runs(whole: Cluster) -> None:
    most = {clone.id: clone.meta.get("clone-max") for clone in clones(part("block-storage", whole))}
    assert most == {"block-storage-api-clone": None, "block-storage-volume-clone": "1"}


CLOUD = ("compute", "network", "block-storage")
WITH_WORKERS = (*CLOUD, "orchestration")


@pytest.mark.parametrize("name", WITH_WORKERS)
def test_a_service_has_one_resource_on_each_node(whole: Cluster, name: str) -> None:
    """Each costs a probe, a start and monitors on every node."""
    everywhere = [clone.id for clone in clones(part(name, whole)) if "clone-max" not in clone.meta]
    assert everywhere == [f"{name}-api-clone"]


@pytest.mark.parametrize("name", WITH_WORKERS)
def test_programs_may_finish_their_work_when_they_stop(whole: Cluster, name: str) -> None:
    """oslo.service gives them 60 s (`graceful_shutdown_timeout`)."""
    units = units_of(name, whole)
    for clone in clones(part(name, whole)):
        parameters = clone.primitive.parameters
        (limit,) = (each.timeout for each in clone.primitive.operations if each.name == "stop")
        for unit in (parameters["unit"], *parameters.get("workers", "").split()):
            (seconds,) = map(int, values(units[unit], "TimeoutStopSec"))
            assert "uwsgi" in units[unit] or seconds > 60
            assert seconds < limit * 2 / 3, "the agent kills the unit then"


@pytest.mark.parametrize("name", WITH_WORKERS)
def test_programs_leave_processor_time_for_a_failover(whole: Cluster, name: str) -> None:
    """Their tracebacks about the missing database made its start take 43 s."""
    programs = [unit for unit in units_of(name, whole).values() if "Description=OpenStack" in unit]
    assert programs
    for unit in programs:
        assert int(*values(unit, "Nice")) > 0
        assert "PYTHONNODEBUGRANGES=1" in values(unit, "Environment")


@pytest.mark.parametrize("name", WITH_WORKERS)
def test_a_program_has_a_connection_for_each_message_that_it_handles(whole: Cluster, name: str) -> None:
    conf = configuration(name, whole)
    (pool,) = {int(size) for size in re.findall(r"^max_pool_size = (\d+)$", conf, re.MULTILINE)}
    for unit in units_of(name, whole).values():
        found = dict(re.findall(r"^Environment=OS_(\w+)=(\d+)$", unit, re.MULTILINE))
        found.pop("DEFAULT__LONG_RPC_TIMEOUT", None)
        messages = int(found.pop("DEFAULT__EXECUTOR_THREAD_POOL_SIZE", 0))
        assert ("uwsgi" in unit) == (messages == 0)
        sections = {section.upper() for section in re.findall(r"^\[(\w+)\]\nconnection = ", conf, re.MULTILINE)}
        assert found == ({f"{each}__MAX_OVERFLOW": str(messages - pool) for each in sections} if messages else {})


@pytest.mark.parametrize("name", WITH_WORKERS)
def test_programs_with_brokers_have_a_folder_for_locks(whole: Cluster, name: str) -> None:
    """oslo.messaging needs it for the names of its queues, and answers no request without it."""
    (folder,) = re.findall(r"^lock_path = /run/(.*)$", configuration(name, whole), re.MULTILINE)
    assert {path for unit in units_of(name, whole).values() for path in values(unit, "RuntimeDirectory")} == {folder}


@pytest.mark.parametrize("name", CLOUD)
def test_programs_keep_their_state_in_their_own_folder(whole: Cluster, name: str) -> None:
    """Nova's default is the folder of its Python package, which it can't write."""
    conf = configuration(name, whole)
    (folder,) = re.findall(r"^state_path = (.*)$", conf, re.MULTILINE)
    assert {path for unit in units_of(name, whole).values() for path in values(unit, "WorkingDirectory")} == {folder}


@pytest.mark.parametrize(
    ("name", "unit", "option"),
    [
        ("compute", "nova-conductor.service", "OS_CONDUCTOR__WORKERS"),
        ("compute", "nova-conductor.service", "OS_SCHEDULER__WORKERS"),
        ("orchestration", "heat-engine.service", "OS_DEFAULT__NUM_ENGINE_WORKERS"),
    ],
)
def test_a_program_runs_in_one_process_on_a_small_host(
    whole: Cluster, name: str, unit: str, option: str, tmp_path: Path
) -> None:
    """Runs the unit's command with `env` in place of the program."""
    (command,) = re.findall(r"^ExecStart=(.*)$", units_of(name, whole)[unit], re.MULTILINE)
    command = command.replace(FOURTH_PROCESSOR, f"{tmp_path}/4")
    arguments = shlex.split(re.sub(r"/usr/lib/quorate/[^']*", "env", command))

    def environment() -> list[str]:
        return subprocess.run(arguments, capture_output=True, text=True, check=True, timeout=30).stdout.splitlines()

    assert f"{option}=1" in environment()
    (tmp_path / "4").touch()
    assert not any(line.startswith(option) for line in environment())


def test_only_the_volume_service_runs_commands_as_root(whole: Cluster) -> None:
    """With NoNewPrivileges, sudo fails, and Cinder's drivers never initialise."""
    units = {name: unit for service in CLOUD for name, unit in units_of(service, whole).items()}
    assert [name for name, unit in units.items() if "NoNewPrivileges=yes" not in unit] == ["cinder-volume.service"]


def test_neutron_reads_the_settings_of_its_plugin(whole: Cluster) -> None:
    """By default, its API also reads Debian's ml2_conf.ini, after neutron.conf. Its other programs read only the file
    in their command."""
    units = units_of("network", whole)
    assert f"Environment=OS_NEUTRON_CONFIG_FILES={network.CONFIG}\n" in units["neutron-api.service"]
    assert values(units["neutron-periodic-workers.service"], "ExecStart")[1:] == ["--config-file", network.CONFIG]
    (conf,) = (text(file) for file in part("network", whole).files["ctl1"] if file.path == network.CONFIG)
    assert "\n[ml2]\n" in conf


def test_cinder_has_a_back_end_without_files_of_the_site(whole: Cluster) -> None:
    """Without one its volume service exits."""
    (conf,) = (text(file) for file in part("block-storage", whole).files["ctl1"] if file.path.endswith("cinder.conf"))
    parser = configparser.RawConfigParser(strict=False)
    parser.read_string(conf)
    assert parser.has_option(parser.get("DEFAULT", "enabled_backends"), "volume_driver")
    assert parser.get("coordination", "backend_url") == f"file://{parser.get('DEFAULT', 'state_path')}"


def test_services_use_all_brokers(whole: Cluster) -> None:
    (conf,) = {text(file) for file in part("compute", whole).files["ctl1"] if file.path == "/etc/nova/nova.conf"}
    parser = configparser.RawConfigParser(strict=False)
    parser.read_string(conf)
    for node in whole.nodes:
        assert f"@{whole.internal_address(node)}:5671" in parser.get("DEFAULT", "transport_url")


def test_every_program_of_a_host_has_its_own_reply_queues(whole: Cluster) -> None:
    units = [unit for name in CLOUD for unit in units_of(name, whole).values()]
    names = re.findall(r"^Environment=OS_OSLO_MESSAGING_RABBIT__PROCESSNAME=(.+)", "".join(units), re.MULTILINE)
    assert len(set(names)) == len(units)


def test_keystone_keeps_the_keys_of_all_valid_tokens(whole: Cluster) -> None:
    (tokens, _) = part("identity", whole).keys
    (conf,) = {text(file) for file in part("identity", whole).files["ctl1"] if file.path.endswith("keystone.conf")}
    assert tokens.max_keys == 3
    assert f"max_active_keys = {tokens.max_keys}\n" in conf
    assert tokens.max_keys >= (identity.EXPIRY + identity.GRACE) / identity.ROTATION + 2


@pytest.mark.parametrize("name", ["identity", "compute"])
def test_a_frozen_memcached_costs_no_answer_and_old_values_expire_soon(whole: Cluster, name: str) -> None:
    """An exception in python-memcached's flush is never caught. Keystone then closes connections without an answer."""
    written = "\n".join(text(file) for file in part(name, whole).files["ctl1"])
    assert "memcache_pool_flush_on_reconnect = false" in written
    times = re.findall(r"^(?:cache_time|expiration_time) = (\d+)$", written, re.MULTILINE)
    assert len(times) == {"identity": 4, "compute": 1}[name]
    assert {int(seconds) for seconds in times} == {60}


def test_results_of_token_checks_are_encrypted_and_only_services_reach_memcached(whole: Cluster) -> None:
    users = set()
    for name in ALL:
        for file in part(name, whole).files["ctl1"]:
            if f":{memcached.PORT}" in text(file):
                users.add(file.group)
            if "[keystone_authtoken]" in text(file):
                parser = configparser.RawConfigParser(strict=False)
                parser.read_string(text(file))
                options = parser["keystone_authtoken"]
                assert options["memcache_security_strategy"] == "ENCRYPT"
                assert options["memcache_secret_key"] == f"<identity-{name}>"
    assert users == set(CACHE_USERS)


def test_all_services_make_one_design(whole: Cluster) -> None:
    declared = [part(name, whole) for name in ALL]
    ids = [resource.id for built in declared for resource in built.resources]
    assert len(ids) == len(set(ids))
    ports = [backend.port for built in declared for backend in built.backends]
    assert len(ports) == len(set(ports))
    assert set(ports) >= {443, 5000, 6080, 8004, 8774, 8775, 8776, 8778, 9292, 9696}
    names = [backend.name for built in declared for backend in built.backends]
    assert len(names) == len(set(names))


def test_only_services_that_change_other_projects_are_administrators(whole: Cluster) -> None:
    accounts = {account.name: account.roles for account in work_out(whole).accounts if not account.domain}
    assert {name for name, roles in accounts.items() if "admin" in roles} == {"nova", "neutron", "cinder", "octavia"}
    assert all("service" in roles for roles in accounts.values()), "to validate tokens"


def test_heat_s_users_have_a_domain_with_an_administrator_of_its_own(whole: Cluster) -> None:
    """In Keystone's default domain, the users of a stack would be among those of the site."""
    (administrator,) = (account for account in work_out(whole).accounts if account.domain)
    conf = configuration("orchestration", whole)
    assert f"\nstack_user_domain_name = {administrator.domain}\n" in conf
    assert f"\nstack_domain_admin = {administrator.name}\n" in conf
    assert f"\nstack_domain_admin_password = <{administrator.secret}>\n" in conf
    assert administrator.roles == ("admin",)


def test_requests_for_metadata_are_signed_with_a_secret(whole: Cluster) -> None:
    (conf,) = (file for file in part("compute", whole).files["ctl1"] if file.path == "/etc/nova/nova.conf")
    assert "metadata_proxy_shared_secret = <compute-metadata>\n" in text(conf)


def test_a_changed_file_restarts_all_programs_that_read_it(whole: Cluster) -> None:
    for host in work_out(whole).hosts.values():
        files = {file.path: file for file in host.files}
        assert len(files) == len(host.files)
        nova = ("nova-api.service", "nova-api-metadata.service", "nova-conductor.service", "nova-novncproxy.service")
        assert files["/etc/nova/nova.conf"].restarts == nova
    design = work_out(whole)
    for unit in nova:
        assert "/etc/nova/nova.conf" in design.hosts["ctl1"].files_of(unit)


def test_uwsgi_accepts_its_configuration(whole: Cluster, tmp_path: Path) -> None:
    """Runs a small application with the generated file, except for its addresses and path."""
    need("uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so")
    application = "def application(environ, start):\n    start('200 OK', [])\n    return [b'well']\n"
    (tmp_path / "app.py").write_text(application)
    ini = next(text(f) for f in part("identity", whole).files["ctl1"] if f.path.endswith("identity-api.ini"))
    ini = re.sub(r"^https?-socket = .*\n", "", ini, flags=re.MULTILINE)
    ini = re.sub(
        r"^wsgi-file = .*$", f"http-socket = {tmp_path}/socket\nwsgi-file = {tmp_path}/app.py", ini, flags=re.M
    )
    (tmp_path / "u.ini").write_text(ini)
    process = subprocess.Popen(["uwsgi-core", "--ini", f"{tmp_path}/u.ini"], stderr=subprocess.PIPE, text=True)
    try:
        assert process.stderr
        lines = list(itertools.takewhile(lambda line: "spawned uWSGI worker 2" not in line, process.stderr))
        assert any("ready in" in line for line in lines), lines
    finally:
        process.kill()
        process.wait()


def test_all_dashboards_read_the_same_sessions(whole: Cluster) -> None:
    built = part("dashboard", whole)
    own = {host: [text(file) for file in built.files[host] if file.path == dashboard.SETTINGS] for host in whole.nodes}
    assert own["ctl1"] == own["ctl2"] == own["ctl3"]
    settings: dict[str, Any] = {"HORIZON_CONFIG": {}, "_usual": ()}
    exec(own["ctl1"][0].replace("from openstack_dashboard.settings import", "#"), settings)
    assert settings["SESSION_ENGINE"].endswith(".db")
    server = settings["DATABASES"]["default"]
    assert (server["HOST"], server["PORT"]) == ("10.20.0.20", 3306)
    assert server["PASSWORD"] == f"<{built.schemas[0].secret}>"


@pytest.mark.parametrize("name", ["identity", "placement", "dashboard"])
def test_every_host_has_the_ca_certificate(name: str) -> None:
    """Including hosts without a broker, which needs the same file."""
    text = "cluster: lab\nnodes: [a, b, c]\nservices: {database: , messaging: {replicated_by: drbd}, identity: "
    cluster = load(f"{text}, {name}: }}\n".encode() if name != "identity" else f"{text}}}\n".encode(), "lab.yaml")
    for host in work_out(cluster).hosts.values():
        assert [file.path for file in host.files].count("/etc/quorate/tls/ca.pem") == 1, host.name


def test_the_table_of_ports_in_the_docs_is_complete(whole: Cluster) -> None:
    """Most processes also listen on the loopback address, which the table omits."""
    networks = {"public": ProviderNetwork(name="public", nic="eno2", on=("ctl1", "ctl2"))}
    network = whole.services.network.model_copy(update={"provider_networks": networks})
    services = whole.services.model_copy(update={"network": network, "object_store": ObjectStore(gateways=())})
    compute_nodes = with_compute_nodes().compute_nodes
    whole = whole.model_copy(update={"services": services, "compute_nodes": compute_nodes})
    listeners = {port_of(each) for host in work_out(whole).hosts.values() for each in host.listeners}
    wider = {(port.number, port.process) for port in listeners if port.reach is not Reach.HOST}
    assert set(documented()) == {
        port for port in listeners if port.reach is not Reach.HOST or (port.number, port.process) not in wider
    }


def test_no_package_of_a_program_brings_a_unit_that_is_not_in_the_design(whole: Cluster) -> None:
    """Debian would start it, and with it MariaDB, RabbitMQ and Keystone, outside of Pacemaker."""
    for host in work_out(whole).all_hosts.values():
        programs = (name for name in host.packages if re.match("(nova|neutron|cinder|glance|heat)-(?!common)", name))
        assert {f"{name}.service" for name in programs} <= {unit.name for unit in host.units}


def test_uwsgi_waits_longer_than_the_work_that_it_would_kill(whole: Cluster) -> None:
    """A killed attachment leaves its mapping behind, and images are uploaded through the dashboard."""

    def harakiri(name: str) -> int:
        (ini,) = (text(file) for file in part(name, whole).files["ctl1"] if file.path.endswith(f"/{name}-api.ini"))
        return int(re.findall(r"^harakiri = (\d+)$", ini, re.MULTILINE)[0])

    (call,) = re.findall(r"LONG_RPC_TIMEOUT=(\d+)", units_of("compute", whole)["nova-api.service"])
    assert harakiri("compute") > int(call)
    assert harakiri("dashboard") >= harakiri("image")


def test_cinder_serves_while_it_resumes_deletions(whole: Cluster) -> None:
    """By default it first overwrites each volume whose deletion a failover has interrupted."""
    assert "\nvolume_service_inithost_offload = true\n" in configuration("block-storage", whole)


@pytest.mark.parametrize("name", ["image", "placement", "compute", "network", "block-storage", "orchestration"])
def test_an_api_knows_its_type_for_access_rules(name: str, whole: Cluster) -> None:
    assert f"\nservice_type = {part(name, whole).endpoints[0].type}\n" in configuration(name, whole)
