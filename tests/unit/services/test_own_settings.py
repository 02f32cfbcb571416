"""A site's own settings of services: oslo.config reads them as written, and those that would do harm are refused."""

import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from oslo_config import cfg
from tests.programs import need

from quorate.cluster.findings import Severity
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import Design, work_out
from quorate.services.database.database_settings import DYNAMIC_PATH, STATIC_PATH, TUNABLE, _name, read
from quorate.services.database.mariadb import VARIABLES, configuration
from quorate.services.openstack.oslo import oslo_text
from quorate.steps.host import files

HEAD = """\
cluster: lab
nodes: [ctl1, ctl2, ctl3]
services:
  database:
  messaging:
  placement:
  network:
  block-storage:
  dashboard:
"""
USUAL = {"identity": "", "image": "", "compute": ""}


def cluster_text(**services: str) -> str:
    """A cluster with all services, and these lines for some of them."""
    return HEAD + "".join(f"  {name}: {{{body}}}\n" for name, body in (USUAL | services).items())


def cluster(**services: str) -> Cluster:
    return load(cluster_text(**services).encode(), "c.yaml")


def written(whole: Cluster, path: str, host: str = "ctl1") -> str:
    """The content of a file as `apply` writes it. Every secret has the value `a$b "c"`."""
    (file,) = [each for each in work_out(whole).hosts[host].files if each.path == path]
    return files.write(host, file, lambda _: b'a$b "c"').content.decode()


def option(text: str, tmp_path: Path, section: str, opt: cfg.Opt) -> Any:
    """The value that a service gets from its file."""
    (tmp_path / "service.conf").write_text(text)
    read = cfg.ConfigOpts()
    read.register_opt(opt, group=None if section == "DEFAULT" else section)
    read([], default_config_files=[str(tmp_path / "service.conf")], default_config_dirs=[])
    return read[opt.dest] if section == "DEFAULT" else read[section][opt.dest]


def test_a_service_reads_its_own_settings(tmp_path: Path) -> None:
    whole = cluster(
        compute="settings: {nova.conf: {DEFAULT: {cpu_allocation_ratio: 4, use_cow_images: false},"
        " filter_scheduler: {enabled_filters: [ComputeFilter, ImagePropertiesFilter]},"
        ' pci: {alias: [\'{"name": "a"}\', \'{"name": "b"}\']},'
        " conductor: {workers: 5}, database: {max_pool_size: 7}, libvirt: {rbd_user: 0750}}}"
    )
    assert work_out(whole).problems == ()
    text = written(whole, "/etc/nova/nova.conf")
    expected = [
        ("DEFAULT", cfg.FloatOpt("cpu_allocation_ratio"), 4.0),
        ("DEFAULT", cfg.BoolOpt("use_cow_images", default=True), False),
        ("DEFAULT", cfg.BoolOpt("use_stderr", default=False), True),
        ("filter_scheduler", cfg.ListOpt("enabled_filters"), ["ComputeFilter", "ImagePropertiesFilter"]),
        ("pci", cfg.MultiStrOpt("alias"), ['{"name": "a"}', '{"name": "b"}']),
        ("conductor", cfg.IntOpt("workers"), 5),
        ("scheduler", cfg.IntOpt("workers"), 2),
        ("database", cfg.IntOpt("max_pool_size"), 7),
        ("libvirt", cfg.StrOpt("rbd_user"), "0750"),
    ]
    for section, opt, value in expected:
        assert option(text, tmp_path, section, opt) == value, opt.name
    assert text.count("[database]") == text.count("\nmax_pool_size") // 2 == 1


def test_a_site_sets_the_number_of_processes_on_small_hosts_too() -> None:
    whole = cluster(compute="settings: {nova.conf: {conductor: {workers: 3}}}")
    unit = written(whole, "/etc/systemd/system/nova-conductor.service")
    assert "OS_CONDUCTOR__WORKERS" not in unit
    assert "OS_SCHEDULER__WORKERS=1" in unit


def test_files_without_own_settings_stay_as_they_were() -> None:
    """Otherwise `apply` would restart the services of every running cluster."""
    plain, changed = cluster(), cluster(compute="settings: {nova.conf: {DEFAULT: {ram_allocation_ratio: 1.2}}}")
    hosts = (work_out(each).hosts["ctl1"].files for each in (plain, changed))
    for before, after in zip(*hosts, strict=True):
        assert (before == after) is (before.path != "/etc/nova/nova.conf")


@given(st.text(st.characters(exclude_categories=["Cc", "Cs"]), max_size=20))
@example("$my_ip 100% # of ; all = : [x]")
@example(" 'quoted' ")
@example('"')
@example("'a' and 'b'")
@example("two\nlines")
@example("$$ \\$ ${a}")
def test_text_stays_text(tmp_path_factory: pytest.TempPathFactory, text: str) -> None:
    try:
        line = oslo_text(text)
    except ValueError:
        assert "\n" in text
        return
    folder = tmp_path_factory.getbasetemp()
    assert option(f"[DEFAULT]\nmy_ip = 1\na = 2\nname = {line}\n", folder, "DEFAULT", cfg.StrOpt("name")) == text


def test_keystone_reads_users_from_ldap(tmp_path: Path) -> None:
    """The password is in no file that others can read, and in none of the cluster file."""
    whole = cluster(
        identity="settings: {domains/keystone.corp.conf: {identity: {driver: ldap},"
        " ldap: {url: 'ldaps://ldap.example.org', password: {secret: ldap}}}}"
    )
    assert work_out(whole).problems == ()
    main, path = written(whole, "/etc/keystone/keystone.conf"), "/etc/keystone/domains/keystone.corp.conf"
    assert option(main, tmp_path, "identity", cfg.BoolOpt("domain_specific_drivers_enabled")) is True
    for host in whole.nodes:
        assert option(written(whole, path, host), tmp_path, "ldap", cfg.StrOpt("password")) == 'a$b "c"'
    (file,) = [each for each in work_out(whole).hosts["ctl1"].files if each.path == path]
    assert (file.mode, file.owner, file.group, file.restarts) == (0o640, "root", "keystone", ("keystone.service",))


@pytest.mark.parametrize(
    ("service", "settings", "code", "reason"),
    [
        ("identity", "{keystone.conf: {identity: {driver: ldap}}}", "protected-setting", "domain"),
        ("identity", "{keystone.conf: {Database: {connection: x}}}", "protected-setting", "moves"),
        ("identity", "{keystone.conf: {database: {max-retries: 9}}}", "protected-setting", "hang"),
        ("identity", "{keystone.conf: {cache: {backend: x}}}", "protected-setting", "memcached"),
        ("compute", "{nova.conf: {DEFAULT: {transport_url: x}}}", "protected-setting", "brokers"),
        (
            "compute",
            "{nova.conf: {oslo_messaging_rabbit: {rabbit_quorum_queue: false}}}",
            "protected-setting",
            "broker",
        ),
        ("compute", "{nova.conf: {DEFAULT: {osapi_compute_listen: 0.0.0.0}}}", "protected-setting", "uWSGI"),
        ("compute", "{nova.conf: {DEFAULT: {host: ctl1}}}", "protected-setting", "same file"),
        ("compute", "{nova.conf: {placement: {username: me}}}", "protected-setting", "account"),
        ("compute", "{nova.cnf: {DEFAULT: {x: 1}}}", "unknown-file", "Did you mean `nova.conf`?"),
        ("compute", "{../passwd: {DEFAULT: {x: 1}}}", "unknown-file", "nova.conf"),
        ("compute", "{nova.conf: {default: {x: 1}}}", "unknown-section", "DEFAULT"),
        ("compute", '{nova.conf: {"a]\\n[b": {x: 1}}}', "bad-setting", "section"),
        ("compute", '{nova.conf: {b: {"x = 1\\ny": 1}}}', "bad-setting", "option"),
        ("compute", '{nova.conf: {b: {x: "1\\n\\n[c]"}}}', "bad-setting", "lost"),
        ("compute", "{nova.conf: {vmware: {host_password: hunter2}}}", "secret-in-file", "{secret: NAME}"),
        ("compute", "{nova.conf: {b: {url: 'https://me:hunter2@example.org/'}}}", "secret-in-file", "{secret: NAME}"),
        ("image", "{glance-api.conf: {DEFAULT: {enabled_backends: x}}}", "protected-setting", "store"),
    ],
)
def test_harmful_settings_are_refused_and_not_used(service: str, settings: str, code: str, reason: str) -> None:
    whole = cluster(**{service: f"settings: {settings}"})
    (problem,) = work_out(whole).problems
    assert problem.code == code
    assert reason in f"{problem.what} {problem.means} {problem.todo}"
    assert work_out(whole).hosts == work_out(cluster()).hosts


def test_settings_of_glance_leave_the_time_of_its_restart_to_the_operator() -> None:
    """A change of the file with its passwords would restart it at once."""
    whole = cluster(image="settings: {glance-api.conf: {DEFAULT: {image_size_cap: 5}}}")
    text = written(whole, "/etc/glance/glance.conf.d/quorate.conf")
    assert re.findall(r"^\w.*", text, re.MULTILINE) == ["image_size_cap = 5"]
    assert written(whole, "/etc/glance/glance-api.conf") == written(cluster(), "/etc/glance/glance-api.conf")


def variables(settings: str) -> Cluster:
    """A cluster whose database has these settings."""
    return load(
        HEAD.replace("database:", f"database: {{settings: {settings}}}").partition("  messaging")[0].encode(), ""
    )


def test_mariadb_reads_its_own_settings(tmp_path: Path) -> None:
    need("mariadbd")
    whole = variables(
        "{innodb_buffer_pool_size: 300MiB, max-connections: 4k, slow_query_log: true, innodb_buffer_pool_size_max: 1T,"
        ' init_connect: "SET @a = \'#1 \\\\ \\"\'", sql_mode: [ANSI_QUOTES, STRICT_ALL_TABLES]}'
    )
    design = work_out(whole)
    assert design.problems == ()
    dynamic, static = (written(whole, path) for path in (DYNAMIC_PATH, STATIC_PATH))
    assert "innodb_buffer_pool_size_max = 1099511627776\n" in static
    (tmp_path / "own.cnf").write_text(dynamic)
    command = ["mariadbd", f"--defaults-file={tmp_path}/own.cnf", "--help", "--verbose"]
    told = subprocess.run(command, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True, check=True).stdout
    found = dict(line.split(maxsplit=1) for line in told.splitlines() if len(line.split(maxsplit=1)) == 2)
    assert found["innodb-buffer-pool-size"] == str(300 << 20)
    assert found["max-connections"] == "4096"
    assert found["slow-query-log"] == "TRUE"
    assert found["init-connect"] == "SET @a = '#1 \\ \"'"
    assert set(found["sql-mode"].split(",")) >= {"ANSI_QUOTES", "STRICT_ALL_TABLES"}


def test_only_variables_that_need_it_wait_for_a_restart() -> None:
    design = work_out(variables("{max_connections: 500, performance_schema: true}"))
    restarts = {file.path: file.restarts for file in design.hosts["ctl2"].files}
    assert (restarts[DYNAMIC_PATH], restarts[STATIC_PATH]) == ((), ("mariadb.service",))
    assert design.services["database"].variables == VARIABLES | {"max_connections": "500"}
    usual = [each.path for each in work_out(variables("{}")).hosts["ctl2"].files]
    assert [path for path in restarts if path not in usual] == [DYNAMIC_PATH, STATIC_PATH]


@pytest.mark.parametrize(
    ("settings", "code", "reason"),
    [
        ("{innodb_flush_log_at_trx_commit: 2}", "protected-setting", "writes"),
        ("{innodb-doublewrite: false}", "protected-setting", "writes"),
        ("{datadir: /srv}", "protected-setting", "replicated volume"),
        ("{bind_address: 0.0.0.0}", "protected-setting", "address"),
        ("{innodb_bufer_pool_size: 1GiB}", "unknown-setting", "Did you mean `innodb_buffer_pool_size`?"),
        ("{innodb_flush_log_at_trx: 2}", "unknown-setting", "innodb_flush"),  # MariaDB would complete it
        ("{loose_innodb_doublewrite: 0}", "unknown-setting", "MariaDB"),
        ("{max_connections: 5}", "bad-setting", "10 to 100000"),
        ("{max_connections: many}", "bad-setting", "number"),
        ("{max_connections: {secret: x}}", "wrong-type", "secrets"),
    ],
)
def test_harmful_variables_are_refused_and_not_used(settings: str, code: str, reason: str) -> None:
    design = work_out(variables(settings))
    (problem,) = design.problems
    assert problem.code == code
    assert reason in f"{problem.what} {problem.means} {problem.todo}"
    assert design.hosts == work_out(variables("{}")).hosts


def test_variables_that_quorate_sets_online_are_protected() -> None:
    assert {problem.path[-1] for problem in read(VARIABLES).refused} == set(VARIABLES) - {"key_buffer_size"}


def test_a_site_can_have_its_own_key_buffer() -> None:
    text = b"cluster: lab\nnodes: [a, b, c]\nservices: {database: {settings: {key_buffer_size: 1048576}}}\n"
    assert work_out(load(text, "lab.yaml")).services["database"].variables["key_buffer_size"] == "1048576"


def test_quorate_keeps_what_it_sets_itself() -> None:
    """A setting that the blueprint adds is either protected or meant to be changed."""
    database = variables("{}").services.database
    assert database
    names = {
        _name(name)
        for name in re.findall(r"^(?:loose-)?([\w-]+) *= ", configuration(database, variables("{}")), re.MULTILINE)
    }
    refused = {
        problem.path[-1] for problem in read(dict.fromkeys(names, 1)).refused if problem.code == "protected-setting"
    }
    assert names - refused - TUNABLE == {"ignore_db_dirs"}


@pytest.mark.parametrize(
    ("settings", "found"),
    [
        ("{DEFAULT: {cpu_alocation_ratio: 4}}", "Did you mean `cpu_allocation_ratio`?"),
        ("{schedular: {workers: 4}}", "Did you mean `scheduler`?"),
        ("{DEFAULT: {of_a_plugin: 4}}", "A plugin may use it"),
    ],
)
def test_misspelt_options_give_a_warning(settings: str, found: str) -> None:
    whole = cluster(compute=f"settings: {{nova.conf: {settings}}}")
    (problem,) = work_out(whole).problems
    assert problem.severity is Severity.WARNING
    assert found in f"{problem.means} {problem.todo}"
    assert " = 4\n" in written(whole, "/etc/nova/nova.conf")


def test_sections_of_the_site_are_no_mistakes() -> None:
    backends = "{DEFAULT: {enabled_backends: [lvm1]}, lvm1: {volume_driver: x}, ceph: {rbd_pool: y}}"
    text = cluster_text().replace("block-storage:", f"block-storage: {{settings: {{cinder.conf: {backends}}}}}")
    assert work_out(load(text.encode(), "")).problems == ()


def test_the_dashboard_reads_its_own_settings() -> None:
    network = "{enable_router: false}"
    own = f'{{SESSION_TIMEOUT: 72, SITE_BRANDING: "O\'N", OPENSTACK_NEUTRON_NETWORK: {network}, KEY: {{secret: a}}}}'
    whole = load(cluster_text().replace("dashboard:", f"dashboard: {{settings: {own}}}").encode(), "")
    assert work_out(whole).problems == ()
    text = written(whole, "/etc/openstack-dashboard/local_settings.py")
    found: dict[str, Any] = {}
    exec(text.partition("LOGGING = ")[2].partition("\n}\n")[2].partition("\nfrom ")[0], found)
    assert found["SESSION_TIMEOUT"] == 72
    assert found["SITE_BRANDING"] == "O'N"
    assert found["OPENSTACK_NEUTRON_NETWORK"] == {"enable_router": False}
    assert found["KEY"] == 'a$b "c"'


@pytest.mark.parametrize("own", ["DEBUG: true", "SECRET_KEY: x", "DATABASES: {}", "debug: true", '"A = 1\\nB": 2'])
def test_the_dashboard_keeps_what_it_needs(own: str) -> None:
    plain = cluster_text()
    design = work_out(load(plain.replace("dashboard:", f"dashboard: {{settings: {{{own}}}}}").encode(), ""))
    assert [problem.code for problem in design.problems] in (["protected-setting"], ["bad-setting"])
    assert design.hosts == work_out(load(plain.encode(), "")).hosts


def broker(settings: str) -> Design:
    text = f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {{messaging: {{settings: {settings}}}}}\n"
    return work_out(load(text.encode(), ""))


def test_rabbitmq_gets_its_own_settings() -> None:
    design = broker("{heartbeat: 30, vm_memory_high_watermark.absolute: 4GiB, motd_file: '/a#b'}")
    assert design.problems == ()
    (file,) = [each for each in design.hosts["ctl3"].files if each.path == "/etc/rabbitmq/rabbitmq.conf"]
    lines = "".join(map(str, file.content)).splitlines()
    assert [line for line in lines if line.startswith("heartbeat")] == ["heartbeat = 30"]
    assert lines[-2:] == ["vm_memory_high_watermark.absolute = 4GiB", "motd_file = '/a#b'"]


@pytest.mark.parametrize(
    ("settings", "code", "reason"),
    [
        ("{listeners.tcp.default: 5672}", "protected-setting", "addresses"),
        ("{default_queue_type: classic}", "protected-setting", "replicates"),
        ("{cluster_partition_handling: ignore}", "protected-setting", "replicates"),
        ("{default_pass: hunter2}", "protected-setting", "account"),
        ("{consumer_timout: 1}", "unknown-setting", "Did you mean `consumer_timeout`?"),
        ('{"heartbeat = 1\\nlisteners.tcp.1": 1}', "unknown-setting", "key"),
        ('{motd_file: "a\\nlisteners.tcp.1 = 1"}', "bad-setting", "text"),
    ],
)
def test_a_broker_keeps_what_it_needs(settings: str, code: str, reason: str) -> None:
    (problem,) = broker(settings).problems
    assert problem.code == code
    assert reason in f"{problem.what} {problem.means} {problem.todo}"
    assert broker(settings).hosts == broker("{}").hosts
