"""What API services need in addition to their files. Each deviation from the design is found."""

import asyncio
import dataclasses
from collections.abc import Collection

import pytest
from lxml import etree

from quorate.cluster.loading import load
from quorate.converge import consequences, obstacles, plan
from quorate.converge.plan import steps
from quorate.design import cib as design_cib
from quorate.design import work_out
from quorate.design.model import Design
from quorate.hosts.facts import CommandOutput, FileState, HostState, Revisions, SqlState
from quorate.services import image
from quorate.services.messaging import rabbitmq
from quorate.services.parts import Account
from quorate.steps.data import migrations
from quorate.steps.data.brokers import SetPassword
from quorate.steps.data.databases import PLUGIN, password_hash
from quorate.steps.data.first import ChooseFirst
from quorate.steps.data.migrations import Migrate, RegisterCell
from quorate.steps.pacemaker import restarts, staging
from quorate.steps.pacemaker.cluster import Configure
from quorate.steps.step import Phase, View

from .api_services import CLUSTER, DESIGN, FILE, OWN_PHASES, RING, STEPS, due, secret, settled
from .settled import MONITOR, Recorder


def with_sql(**changes: object) -> dict[str, HostState]:
    view = settled()
    assert view["ctl1"].sql
    return {**view, "ctl1": dataclasses.replace(view["ctl1"], sql=dataclasses.replace(view["ctl1"].sql, **changes))}  # type: ignore[arg-type]


def test_a_converged_cluster_has_no_differences() -> None:
    assert due(settled()) == []
    assert restarts.notices(DESIGN, settled()) == []


def test_the_password_hash_is_mariadb_s() -> None:
    # SELECT PASSWORD('123456'), MariaDB 11.8
    assert password_hash(b"123456") == "*6BB4837EB74329105EE4568DDA7DC67ED2CA2AD9"


SCHEMAS = "cluster: create databases and their accounts"


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"databases": frozenset({"keystone"})}, f"{SCHEMAS} (glance is missing)"),
        ({"aside": frozenset({"glance", "nova"})}, f"{SCHEMAS} (glance is set aside)"),
        ({"accounts": {}}, f"{SCHEMAS} (keystone has no account; glance has no account)"),
        ({"grants": frozenset({("glance", "glance")})}, f"{SCHEMAS} (keystone can't be used by its account)"),
        ({"revisions": {}}, "ctl3: migrate keystone: keystone-manage db_sync (no tables yet)"),
        (
            {"revisions": {"keystone": frozenset({"latest"}), "glance": frozenset({"first"})}},
            "(the database is at first, the release at latest; image-api-clone will be stopped on all hosts meanwhile)",
        ),
        (
            {"unfinished": frozenset({"glance"})},
            "ctl2: migrate glance: glance-manage db_sync (its first migration was interrupted at the end)",
        ),
        ({"regions": frozenset()}, "ctl3: bootstrap Identity: the region, and the user admin (there is no region"),
        ({"roles": frozenset()}, "there is no user admin with its role"),
        ({"roles": frozenset({("admin", "admin", "admin")})}, "(not registered: account glance)"),
        ({"services": {}}, "(not registered: service keystone, service glance)"),
        (
            {
                "roles": frozenset(
                    {("admin", "admin", "admin"), *(("glance", Account.project, each) for each in ("service", "admin"))}
                )
            },
            "(account glance doesn't need the role admin)",
        ),
        ({"error": "ERROR 2002"}, f"{SCHEMAS} (the database returns an error (ctl1: ERROR 2002))"),
    ],
)
def test_each_deviation_in_sql_is_found(changes: dict[str, object], expected: str) -> None:
    assert expected in "\n".join(due(with_sql(**changes)))


def test_a_different_sql_password_is_found() -> None:
    accounts = {schema.name: (PLUGIN, password_hash(b"other")) for schema in DESIGN.schemas}
    assert "glance has an account with a different password" in due(with_sql(accounts=accounts))[0]


def with_logins(host: str, **answers: bool) -> dict[str, HostState]:
    view, service = settled(), {"openstack": "messaging"}
    logins = {(service.get(name, "identity"), name): answer for name, answer in answers.items()}
    return {**view, host: dataclasses.replace(view[host], logins=logins)}


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("admin", "ctl3: bootstrap Identity: the region, and the user admin (the user admin has a different password)"),
        ("glance", "cluster: register services and their accounts (account glance has a different password)"),
        ("openstack", "cluster: set the password of the brokers' account openstack (rejected on {})"),
    ],
)
def test_a_rejected_password_is_set(name: str, expected: str) -> None:
    logins = {host: {each.name for each in request.logins} for host, request in plan.requests(CLUSTER, STEPS).items()}
    asked = [host for host in DESIGN.hosts if name in logins[host]]
    assert len(asked) == (3 if name == "openstack" else 1), "Identity takes a quarter of a second for each"
    for host in asked:
        assert due(with_logins(host, **{name: False})) == [expected.format(host)]
        assert due(with_logins(host, **{name: True})) == []
    assert due(with_logins(next(host for host in DESIGN.hosts if host != asked[0]), other=False)) == []


def test_passwords_are_set_before_their_services_restart() -> None:
    phases = list(Phase)
    of = {type(step).__name__: step.phase for step in STEPS}
    restarted = {step.managed.unit: step.phase for step in STEPS if isinstance(step, restarts.RestartManaged)}
    for step in ("CreateSchemas", "BootstrapIdentity", "SetPassword", "Register"):
        assert phases.index(of[step]) < phases.index(restarted["glance-api.service"])
    assert phases.index(restarted["keystone.service"]) < phases.index(of["Register"]), (
        "the others are set through Identity"
    )


def test_the_brokers_password_is_sent_over_stdin_only() -> None:
    [step] = [each for each in STEPS if isinstance(each, SetPassword)]
    hosts = Recorder()
    asyncio.run(step.do(hosts, with_logins("ctl2", openstack=False), lambda _line: None))  # type: ignore[arg-type]
    # With more arguments, rabbitmqctl wouldn't read its input.
    command = ("rabbitmqctl", "change_password", "openstack")
    assert hosts.ran == [(("ctl2",), None), (command, "the secret messaging-openstack\n")]


def test_without_a_database_its_steps_wait() -> None:
    view = {name: dataclasses.replace(state, sql=None) for name, state in settled().items()}
    found = due(view)
    assert len(found) == 6
    assert all("no database is running yet" in line for line in found)


def test_a_database_that_is_newer_than_the_release_is_an_obstacle() -> None:
    view = with_sql(revisions={"keystone": frozenset({"latest"}), "glance": frozenset({"from next year"})})
    all_migrations = [step for step in STEPS if isinstance(step, Migrate)]
    [found] = migrations.obstacles(all_migrations, view)
    assert "database glance is newer than the release: it has revision from next year" in found.what
    assert list(migrations.obstacles(all_migrations, settled())) == []


def with_revisions(*hosts: str) -> dict[str, HostState]:
    """Hosts with a newer Keystone."""
    [folder] = next(schema.revisions for schema in DESIGN.schemas if schema.name == "keystone")
    newer = Revisions(frozenset({"first", "latest", "newer"}), frozenset({"first", "latest"}))
    view = settled()
    return view | {
        host: dataclasses.replace(view[host], revisions={**view[host].revisions, folder: newer}) for host in hosts
    }


def test_different_releases_of_a_service_are_an_obstacle() -> None:
    found = obstacles.find(CLUSTER, DESIGN, with_revisions("ctl3"), STEPS)
    mixed = [each for each in found if "keystone-manage" in each.what]
    assert [each.host for each in mixed] == ["ctl1", "ctl2"]
    assert "older than on ctl3: it doesn't know revision newer of database keystone" in mixed[0].what


def test_a_host_without_the_package_is_no_obstacle() -> None:
    view = settled()
    view["ctl3"] = dataclasses.replace(view["ctl3"], revisions={})
    assert not [each for each in obstacles.find(CLUSTER, DESIGN, view, STEPS) if "keystone-manage" in each.what]


def test_the_outage_of_a_migration_is_announced() -> None:
    view = with_revisions(*DESIGN.hosts)
    assert not [each for each in obstacles.find(CLUSTER, DESIGN, view, STEPS) if "keystone-manage" in each.what]
    assert migrations.outages(STEPS, view) == [
        "The tables of keystone change: identity-api-clone will be stopped on all hosts meanwhile."
    ]
    assert migrations.outages(STEPS, settled()) == []
    assert migrations.outages(STEPS, with_sql(revisions={})) == [], "a first migration"


def test_migrations_of_different_services_run_on_different_hosts() -> None:
    assert len({step.host for step in STEPS if isinstance(step, Migrate)}) == len(DESIGN.schemas)


COMPUTE = load(FILE.replace(b"image: ", b"image: , placement: , network: , compute: "), "lab.yaml")


def test_cells_are_registered_between_the_migrations() -> None:
    of_nova = [each for each in steps(work_out(COMPUTE), secret) if "nova" in each.title and each.phase in OWN_PHASES]
    assert len({each.host for each in of_nova}) == 1, "they run on one host, in order"
    assert [each.title for each in of_nova] == [
        "migrate nova_api: nova-manage api_db sync",
        "register cell0 in nova_api",
        "migrate nova_cell0: nova-manage db sync",
        "register cell1 in nova_api",
        "migrate nova: nova-manage db sync --local_cell",
    ]


def test_a_cell_with_a_different_address_is_corrected() -> None:
    [zero, one] = [each for each in steps(work_out(COMPUTE), secret) if isinstance(each, RegisterCell)]
    assert (
        one.cell.transport
        == "{scheme}://"
        + ",".join(f"{{username{n}}}:{{password{n}}}@{{hostname{n}}}:{{port{n}}}" for n in (1, 2, 3))
        + "/{path}"
    )
    assert one.differs(settled()) == "not registered"
    known = {("nova_api", each.cell.name): ("id", each.cell.database, each.cell.transport) for each in (zero, one)}
    assert [each.differs(with_sql(cells=known)) for each in (zero, one)] == [None, None]
    fewer = {**known, ("nova_api", "cell1"): ("id", one.cell.database, "rabbit://openstack:*@10.20.0.11:5671/")}
    assert [each.differs(with_sql(cells=fewer)) for each in (zero, one)] == [None, "different address"]


def test_programs_without_cells_or_tables_are_restarted() -> None:
    found = [each for each in steps(work_out(COMPUTE), secret) if isinstance(each, (RegisterCell, Migrate))]
    [one] = [each for each in found if isinstance(each, RegisterCell) and each.cell.name == "cell1"]
    hosts = Recorder()
    asyncio.run(one.do(hosts, settled(), lambda _line: None))  # type: ignore[arg-type]
    ran = [" ".join(argv[:3]) for argv, _ in hosts.ran if len(argv) > 1]
    touched = ["touch --no-create --"] * 3
    assert ran == [*touched, "nova-manage cell_v2 create_cell", *touched], "on each host, before and after the command"
    assert {argv[-1] for argv, _ in hosts.ran if argv[0] == "touch"} == {"/etc/nova/nova.conf"}


def test_services_that_need_their_tables_enter_the_cluster_last() -> None:
    design = work_out(COMPUTE)
    names = [schema.name for schema in design.schemas]
    late = ["placement-api-clone", "compute-api-clone", "network-api-clone"]

    def view(config: Design | None, migrated: Collection[str], unfinished: Collection[str] = ()) -> View:
        revisions = {name: frozenset({"latest"} if name in migrated else ()) for name in names}
        sql = SqlState(revisions=revisions, unfinished=frozenset(unfinished))
        outputs = {"crm_mon": CommandOutput(0, MONITOR, "")}
        if config:
            outputs["cib"] = CommandOutput(0, etree.tostring(design_cib.initial(config), encoding="unicode"), "")
        return {name: HostState(name, outputs=outputs, sql=sql if name == "ctl1" else None) for name in design.hosts}

    core = staging.staged(design, {})
    assert {each.id for each in design.resources} - {each.id for each in core.resources} == {*late}
    document = etree.tostring(design_cib.initial(core)).decode()
    assert "compute-api" not in document and "network-api" not in document, "no constraint refers to one of them"
    assert "identity-api" in document

    configure, start = (
        next(each for each in steps(design, secret) if isinstance(each, Configure) and each.phase is phase)
        for phase in (Phase.CONFIGURATION, Phase.SERVICES)
    )
    before, interrupted, after = view(core, ()), view(core, names, ["placement", "nova", "neutron"]), view(core, names)
    assert [configure.differs(each) for each in (before, interrupted)] == [None, None]
    assert "add placement-api-clone" in str(configure.differs(after)), "an interrupted run continues with all resources"
    assert {start.differs(each) for each in (before, interrupted, after)} == {f"add {', '.join(late)}"}
    assert [step.differs(view(design, ())) for step in (configure, start)] == [None, None], "none is ever removed"


@pytest.mark.parametrize(
    ("mark", "features", "expected"),
    [
        (None, False, None),
        ("lab\n", True, None),
        ("other\n", True, "RabbitMQ has data of the cluster 'other', not of 'lab'"),
        (None, True, "RabbitMQ has data of a cluster that Quorate didn't make, not of 'lab'"),
    ],
)
def test_a_broker_with_data_of_another_cluster(mark: str | None, features: bool, expected: str | None) -> None:
    broker = CLUSTER.services.messaging
    assert broker
    begun = {rabbitmq.features_path(broker, "ctl2"): FileState("", 0o600, "rabbitmq", "rabbitmq")} if features else {}
    state = settled()["ctl2"]
    texts = {rabbitmq.MARK: mark} if mark else {}
    view = {**settled(), "ctl2": dataclasses.replace(state, texts=texts, files={**state.files, **begun})}
    found = [each.what for each in obstacles.find(CLUSTER, DESIGN, view) if "RabbitMQ" in each.what]
    assert found == ([expected] if expected else [])


@pytest.mark.parametrize(
    ("host", "path", "begins"),
    [("ctl2", None, True), ("ctl2", rabbitmq.MARK, False), ("ctl3", rabbitmq.BEGINS, False)],
    ids=["a new cluster", "one has data", "already chosen"],
)
def test_a_first_broker_is_chosen_only_if_none_has_data(host: str, path: str | None, begins: bool) -> None:
    [step] = [each for each in STEPS if isinstance(each, ChooseFirst)]
    there = {path: FileState("", 0o600, "root", "root")} if path else {}
    view = {**settled(), host: dataclasses.replace(settled()[host], files=there)}
    assert (step.differs(view) is not None) == begins
    assert step.title == "let the broker on ctl3 create the cluster of brokers"


def test_the_repr_of_a_step_has_no_secrets() -> None:
    for step in STEPS:
        assert "the secret" not in repr(step)
        assert RING.keys[0] not in repr(step)


NFS = load(FILE.replace(b"image: ", b"image: {store: {nfs: {export: 'nas:/images'}}}"), "lab.yaml")


def with_failed_mount(node: str, **mounted: str) -> dict[str, HostState]:
    """Pacemaker has failed to mount the images on `node`. `mounted` has the types of mounted file systems, by host."""
    failure = f'<failures><failure op_key="image-filesystem_start_0" node="{node}"/></failures></pacemaker-result>'
    monitor = CommandOutput(0, MONITOR.replace("</pacemaker-result>", failure), "")
    return {
        host: dataclasses.replace(state, outputs={"crm_mon": monitor}, mounted={image.MOUNT: mounted.get(host, "")})
        for host, state in settled().items()
    }


@pytest.mark.parametrize(
    ("node", "mounted", "expected"),
    [("ctl2", "", ["ctl2"]), ("ctl2", "nfs4", []), ("ctl3", "", ["ctl3"])],
    ids=["the mount failed", "mounted in the meantime", "on another node"],
)
def test_a_shared_store_that_is_not_mounted(node: str, mounted: str, expected: list[str]) -> None:
    design = work_out(NFS)
    found = [
        each for each in obstacles.find(NFS, design, with_failed_mount(node, ctl2=mounted)) if image.MOUNT in each.what
    ]
    assert [each.host for each in found] == expected
    assert all("nas:/images, isn't mounted" in each.what for each in found)
    assert image.MOUNT in plan.requests(NFS, STEPS)["ctl2"].mountpoints


@pytest.mark.parametrize(("elsewhere", "count"), [("", 1), ("ext4", 0)], ids=["nowhere", "on the other host"])
def test_a_volume_of_images_that_is_mounted_nowhere(elsewhere: str, count: int) -> None:
    view = with_failed_mount("ctl2", ctl1=elsewhere)
    found = [each for each in obstacles.find(CLUSTER, DESIGN, view) if image.MOUNT in each.what]
    assert [each.host for each in found] == ["ctl2"] * count
    assert all(each.todo.endswith("crm_resource --cleanup --resource image-filesystem") for each in found)
    assert image.MOUNT in plan.requests(CLUSTER, STEPS)["ctl1"].mountpoints


def test_a_rejected_password_is_announced_as_an_outage() -> None:
    def stopped(*views):
        found = [(each.step, view) for view in views for each in plan.differing(STEPS, view)]
        effects = (each for step, view in found for each in asyncio.run(consequences.of_step(step, DESIGN, view, None)))
        return [each.service for each in effects if each.kind == "stop"]

    other = {"keystone": (PLUGIN, password_hash(b"other"))}
    assert stopped(with_sql(accounts=other)) == []
    assert stopped(with_sql(accounts=other, old_passwords={"keystone": (password_hash(b"oldest"),)})) == ["identity"]
    assert stopped(*(with_logins(host, glance=False) for host in DESIGN.hosts)) == ["image"]
