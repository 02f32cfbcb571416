"""The steps of a design, and the plan: the steps that are due, in order."""

import dataclasses
import math
from collections.abc import Callable, Iterable, Iterator, Sequence

from quorate.cluster.model import Cluster
from quorate.converge import obstacles
from quorate.credentials.keyring import KeyRing
from quorate.design.model import Design, HostDesign
from quorate.hosts.facts import FileState, Request
from quorate.hosts.pacemaker import DAEMONS
from quorate.operations import moving, to_galera
from quorate.services import messaging
from quorate.services.messaging import rabbitmq
from quorate.services.network import ovn
from quorate.services.parts import Clone
from quorate.steps.data import (
    broker_accounts,
    brokers,
    cookie,
    databases,
    encryption,
    exemptions,
    identity,
    migrations,
    openid,
    passwords,
    second_passwords,
)
from quorate.steps.data.first import ChooseFirst
from quorate.steps.data.keys import WriteKeys
from quorate.steps.data.migrations import Migrate
from quorate.steps.host import clocks, environment, own_settings, paths, programs, users
from quorate.steps.host.files import WriteFile, write
from quorate.steps.host.packages import InstallPackages, InstallPython
from quorate.steps.host.units import SetUnits, StartUnits
from quorate.steps.pacemaker import balancing, corosync_key, managed, restarts
from quorate.steps.pacemaker.agents import ExchangeAgents
from quorate.steps.pacemaker.cluster import (
    VALIDATORS,
    Configure,
    ReloadCorosync,
    RetryVolume,
    StartDaemons,
    StartServices,
    WaitForQuorum,
    WriteInitialConfiguration,
)
from quorate.steps.pacemaker.fence_devices import CheckFenceDevices
from quorate.steps.pacemaker.fencer import RegisterFenceDevices
from quorate.steps.removal import departed, departed_compute_nodes, leftovers
from quorate.steps.step import Phase, Planned, Step, View
from quorate.steps.storage.ceph_access import ceph_steps
from quorate.steps.storage.replication import Adjust, Initialise
from quorate.steps.storage.stores import store_steps
from quorate.steps.storage.volume_types import type_steps
from quorate.steps.storage.volumes import CreateGroup, CreateMetadata, CreateVolume, Zero


def whole(cluster: Cluster, design: Design, secret: Callable[[str], bytes]) -> tuple[Step, ...]:
    """Every step of the controllers: those of the design, and those for the site's clocks and stores."""
    own = (*map(clocks.InstallChrony, cluster.nodes), *steps(design, secret), *type_steps(cluster, design, secret))
    own += (*openid.steps(cluster, secret), *broker_accounts.steps(cluster, design, secret))
    own += tuple(step for host in design.hosts.values() for step in environment.steps(cluster, design, host))
    return (*own, *ceph_steps(cluster, own, secret), *store_steps(cluster, own))


def steps(design: Design, secret: Callable[[str], bytes]) -> tuple[Step, ...]:
    """Every step of a design. The steps of each host are in the required order."""
    names = tuple(design.hosts)
    stop_departed, clean_departed = departed.steps(design)
    of_hosts = tuple(step for host in design.hosts.values() for step in _host_steps(design, host, secret))
    return (
        *users.steps(design.volumes),
        *of_hosts,
        CheckFenceDevices.before(of_hosts, design),
        corosync_key.step(names, secret),
        *_broker_steps(design, secret),
        *_ovn_steps(design),
        *(Initialise(volume) for volume in design.volumes),
        WriteInitialConfiguration(design),
        stop_departed,
        ReloadCorosync(names),
        WaitForQuorum(names),
        ExchangeAgents(design),
        *to_galera.steps(design, of_hosts),
        *(moving.Prepare(volume, names) for volume in design.volumes),
        Configure(design),
        RegisterFenceDevices(design),
        *moving.after_configuration(design, secret),
        *(
            RetryVolume(host, volume.name, resource.id)
            for volume in design.volumes
            for resource in design.resources
            for host in volume.hosts
            if isinstance(resource, Clone) and resource.primitive.parameters.get("drbd_resource") == volume.name
        ),
        *_database_steps(design, secret),
        StartServices(design),
        *restarts.steps(design),
        *balancing.require(of_hosts, design),
        *leftovers.steps(design, secret),
        clean_departed,
        *departed_compute_nodes.steps(design, secret),
    )


def _broker_steps(design: Design, secret: Callable[[str], bytes]) -> Iterator[Step]:
    if service := design.services.get(messaging.NAME):
        yield from cookie.steps(design, secret)
        if not service.volume:
            yield ChooseFirst("broker", service.hosts, rabbitmq.MARK, rabbitmq.BEGINS)  # see `node/units/find_peer.py`
        yield brokers.set_password(service.hosts, secret)
        if not service.volume:
            yield brokers.RemoveStreams(messaging.peers(design.services))


def _ovn_steps(design: Design) -> Iterator[Step]:
    units = {name: {unit.name for unit in host.units} for name, host in design.hosts.items()}
    for database in ovn.DATABASES:
        if hosts := tuple(name for name, own in units.items() if database.unit in own):
            yield ChooseFirst(f"{database.name} server", hosts, database.started, database.begins)


def _database_steps(design: Design, secret: Callable[[str], bytes]) -> Iterator[Step]:
    """Steps that change the SQL server: its variables, schemas, and Identity's content."""
    if "database" in design.services:
        service = design.services["database"]
        yield databases.SetVariables(service.hosts, service.variables)
        yield encryption.ReadCertificate(service.hosts)
    if not design.schemas:
        return
    servers = design.services["database"].hosts
    yield (schemas := databases.create(design.schemas, servers, secret))
    yield from passwords.steps(schemas, design)
    accounts = tuple(schema.name for schema in design.schemas)
    yield encryption.RequireTls(accounts, servers, tuple(managed.managed(design)))
    all_migrations = migrations.steps(design.schemas, servers)
    yield from all_migrations
    if "identity" in design.services:
        first = next(
            each for each in all_migrations if isinstance(each, Migrate) and each.schema.name == databases.IDENTITY
        )
        yield identity.bootstrap(first.host, first.schema, secret, design.region)
        yield identity.register(
            design.endpoints, design.accounts, design.services["identity"].hosts, secret, design.region
        )
        yield from exemptions.steps(design.accounts, servers)
        yield second_passwords.step(design, secret)


def _host_steps(design: Design, host: HostDesign, secret: Callable[[str], bytes]) -> Iterator[Step]:
    yield InstallPython(host.name)
    yield InstallPackages(host.name, host.packages, tuple(unit.name for unit in host.units))
    yield from paths.steps(host, secret)
    yield from own_settings.steps(host, secret)
    yield departed.Remember(host.name, tuple(design.hosts))
    yield programs.install(host.name, secret)
    for file in host.files:
        yield balancing.write(moving.write(write(host.name, file, secret), design.volumes), design)
    for repository in design.keys:
        if host.name in repository.hosts:
            yield WriteKeys(host.name, repository, KeyRing.parse(secret(repository.secret)))
    yield SetUnits(host.name, host.units)
    if by_systemd := [unit.name for unit in host.units if unit.enabled and unit.name not in DAEMONS]:
        yield StartUnits(host.name, {unit: host.files_of(unit) for unit in by_systemd})
    own = tuple(volume for volume in design.volumes if host.name in volume.hosts)
    for device in dict.fromkeys(volume.backing[host.name] for volume in own):
        yield CreateGroup(design.cluster, host.name, device)
    for volume in own:
        yield CreateVolume(host.name, volume)
        yield Zero(host.name, volume)
        yield CreateMetadata(host.name, volume)
    if own:
        yield Adjust(host.name, own)
    yield StartDaemons(host.name, tuple(filter(None, (VALIDATORS.get(file.path) for file in host.files))))


def requests(cluster: Cluster, all_steps: Iterable[Step]) -> dict[str, Request]:
    """The facts that all steps and all checks for obstacles need, by host."""
    requests = obstacles.requests(cluster)
    for step in all_steps:
        for host, request in step.requests().items():
            requests[host] |= request
    return requests


def differing(all_steps: Sequence[Step], view: View, phase: Phase | None = None) -> list[Planned]:
    """The steps that are due, in the order of their phases; or those of one phase. On a host without Python, only its
    installation is known to be due.
    """
    return [
        Planned(step, why)
        for each in ([phase] if phase else Phase)
        for step in all_steps
        if step.phase is each
        and (each is Phase.PYTHON or step.host is None or view[step.host].python)
        and (why := step.differs(view)) is not None
        and not to_galera.is_held_back(step, all_steps, view)
    ]


def foreseen(all_steps: Sequence[Step], view: View) -> tuple[list[Planned], View]:
    """All steps that are due now, or once the changed files are written; and the state of the hosts at that time."""
    written = _with_written_files(all_steps, view)
    phases = list(Phase)
    later = phases[phases.index(Phase.FILES) + 1 :]
    planned = [each for phase in phases for each in differing(all_steps, written if phase in later else view, phase)]
    return planned, written


def _with_written_files(all_steps: Sequence[Step], view: View) -> View:
    """The hosts after their files have been written: services that run have yet to read them."""
    changed = dict(view)
    for step in (planned.step for planned in differing(all_steps, view, Phase.FILES)):
        if isinstance(step, WriteFile):
            state = changed[step.host]
            file = state.files.get(step.path) or FileState("", step.mode, step.owner, step.group)
            files = {**state.files, step.path: dataclasses.replace(file, written=math.inf)}
            changed[step.host] = dataclasses.replace(state, files=files)
    return changed
