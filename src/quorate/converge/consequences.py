"""The effects of planned steps on clients. For a changed CIB, the cluster's own scheduler predicts them."""

from collections.abc import Iterator

from quorate.design import canary, health, monitoring
from quorate.design.firewall import UNIT as FIREWALL
from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts, pacemaker
from quorate.live import effects, interpret
from quorate.live.effects import UNKNOWN, Effect, Kind
from quorate.live.scheduler import predict_change
from quorate.operations import moving, switching, to_galera
from quorate.proof.budget import START, STOP
from quorate.services.blocks import watchdog
from quorate.services.compute.hypervisor import COMPUTE
from quorate.services.database import galera_eviction, mariadb
from quorate.services.network import ovn, relay
from quorate.steps.data.databases import CreateSchemas, sql_state
from quorate.steps.data.identity import Register
from quorate.steps.data.migrations import Migrate
from quorate.steps.host.units import StartUnits
from quorate.steps.pacemaker.cluster import Configure
from quorate.steps.pacemaker.restarts import ReloadManaged, RestartManaged, RestartUnreachable
from quorate.steps.step import Phase, Step, View

WITHOUT_CLIENTS = (FIREWALL, watchdog.UNIT, galera_eviction.UNIT, monitoring.UNIT, health.UNIT, canary.UNIT, ".timer")
"""The ends of the names of units whose restart interrupts nothing."""


async def of_step(step: Step, design: Design, view: View, hosts: Hosts) -> list[Effect]:
    """The effects of a step that is due. `view` shows the hosts with their new files."""
    if isinstance(step, Configure) and step.phase is Phase.CONFIGURATION and (both := step.before_and_after(view)):
        status = pacemaker.quorate_status(view)
        assert status
        try:
            actions = await predict_change(await hosts.host(status.host), *both)
        except HostError as error:
            return [Effect("Pacemaker's resources", Kind.STOP, UNKNOWN, f"assumed, without a prediction: {error}")]
        return [*effects.of_actions(design, interpret(view, design), actions), *_new_addresses(design, both[0])]
    return list(_known(step, design, view))


def _new_addresses(design: Design, cib: pacemaker.Element) -> Iterator[Effect]:
    """An address starts in a second. But listeners, certificates and clients need the new one, too."""
    for each in (resource.primitive for resource in design.resources):
        pair = cib.find(f"configuration/resources/primitive[@id='{each.id}']/instance_attributes/nvpair[@name='ip']")
        if pair is not None and pair.get("value") != each.parameters.get("ip"):
            for service in effects.users(design, each.id):
                yield Effect(service.name, Kind.STOP, UNKNOWN, "its address changes")


def _known(step: Step, design: Design, view: View) -> Iterator[Effect]:
    match step:
        case ReloadManaged():
            yield from (Effect(each.name, Kind.RELOAD) for each in effects.users(design, step.managed.primitive))
        case RestartManaged():
            yield from effects.of_restart(design, step.managed.primitive, is_rolling=not step.outage(view))
        case RestartUnreachable():  # its clients need the new address, too
            yield Effect(step.service.name, Kind.STOP, UNKNOWN, "its address changes")
        case Migrate() if step.outage(view):
            for service in design.services.values():
                if set(service.resources) & set(step.schema.clones):
                    yield Effect(service.name, Kind.STOP, UNKNOWN, "its tables change")
        case moving.Prepare() if step.outage(view):
            for service in design.services.values():
                if service.volume == step.volume.name:
                    yield Effect(
                        service.name, Kind.SWITCH_OVER, switching.seconds(design, service), "its replica moves"
                    )
        case CreateSchemas() if sql := sql_state(view):  # a third password replaces the oldest
            full = (each for each in step.schemas if each.name in sql.old_passwords)
            yield from _locked_out(design, {each.secret for each in full if step.changes_password(each, sql)})
        case Register() if sql := sql_state(view):
            changed = {each.secret for each in step.accounts if step.changes_password(each, sql, view)}
            yield from _locked_out(design, changed)
        case to_galera.MoveDatabase():
            yield Effect(mariadb.NAME, Kind.STOP, UNKNOWN, "it moves into a Galera cluster")
        case StartUnits():
            for unit in (each for each in step.outdated(view) if not each.endswith(WITHOUT_CLIENTS)):
                if unit in (relay.UNIT, ovn.RECONNECT):
                    yield Effect(unit, Kind.ROLLING_RESTART, STOP + START, "clients of OVN connect again")
                elif COMPUTE in step.files:
                    yield Effect(unit, Kind.ROLLING_RESTART, STOP + START, "on each compute node")
                else:
                    yield Effect(unit, Kind.STOP, STOP + START, "it restarts on all controllers at once")


def _locked_out(design: Design, secrets: set[str]) -> Iterator[Effect]:
    """The services with one of these passwords in their files."""
    units = design.units_with(secrets)
    for service in design.services.values():
        if units.intersection(service.units):
            yield Effect(service.name, Kind.STOP, UNKNOWN, "its old password is rejected until it restarts")
