"""Restarts of services that run with outdated files (`managed`), without an outage.

units of systemd         restarted by `StartUnits` (`units`)
HAProxy                  reloaded, one host after another; clients keep their connections
clones of Pacemaker      stopped and started by Pacemaker, one host after another
single resources         not restarted, because that is an outage. `notices` has the command for the operator.
                         Exception: one that doesn't listen at its address and port (`RestartUnreachable`)
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Hosts, pacemaker
from quorate.hosts.facts import HostState, Request
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.inspection import inspect_host, inspect_hosts
from quorate.hosts.ssh import Host
from quorate.hosts.waiting import Patience
from quorate.progress import Say, without_repeats
from quorate.services import front, identity
from quorate.services.database import mariadb
from quorate.services.parts import ServiceDesign
from quorate.steps.obstacle import Obstacle
from quorate.steps.pacemaker import balancing
from quorate.steps.pacemaker.bans import RESTART_TIMEOUT, Restart
from quorate.steps.pacemaker.managed import RELOADED, Managed, managed
from quorate.steps.step import ClusterStep, Phase, View

DATA_TIMEOUT = 3600.0
"""Seconds without progress after which an instance counts as unable to get its data. A copy of all data takes long."""
WITHOUT_TLS = ". Until then HAProxy connects to it without TLS. Run `quorate apply` again afterwards"
"""The end of a notice about an API server that doesn't have TLS yet."""


@dataclass(frozen=True)
class ReloadManaged(ClusterStep):
    """Reloads a unit that Pacemaker runs.

    It follows the change of the floating address at once: HAProxy listens at the new one only after its reload.
    """

    managed: Managed
    address: str = ""
    """The floating address of the API services; empty without such services."""
    phase: ClassVar[Phase] = Phase.ADDRESSES

    @property
    def title(self) -> str:
        return f"reload {self.managed.unit}"

    def requests(self) -> Mapping[str, Request]:
        """The files, the unit's state, and Pacemaker's configuration."""
        return {host: request | pacemaker.STATUS_AND_CIB for host, request in self.managed.requests().items()}

    def differs(self, view: View) -> str | None:
        """The outdated hosts, and the outage."""
        hosts, outage = self.managed.outdated(view), self.outage(view)
        return f"its files have changed on {', '.join(hosts)}{outage and f'; {outage}'}" if hosts else None

    def outage(self, view: View) -> str:
        """The effect of a changed floating address on clients, as a clause; empty without a change."""
        status = pacemaker.quorate_status(view)
        path = f"configuration/resources//primitive[@id='{front.ADDRESS}']/instance_attributes/nvpair[@name='ip']"
        pair = status.cib.find(path) if status and status.cib is not None else None
        if pair is None or not self.address or pair.get("value") == self.address:
            return ""
        return f"the API is unreachable until this reload, because its address changes to {self.address}"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Reloads the unit, one host after another. If it rejects its files, that stops on the first host, where the
        unit continues with the old ones.

        The files are validated first, because a failed reload also changes the time of the unit's state.
        """
        for name in self.managed.outdated(view):
            host = await hosts.host(name)
            await host.run(*RELOADED[self.managed.unit])
            await host.run("systemctl", "reload", "--", self.managed.unit)


@dataclass(frozen=True)
class RestartManaged(ClusterStep):
    """Restarts the instances of a clone, one at a time.

    Identity restarts first: the passwords of the other services are set through it. The others restart when
    their accounts have the new passwords.
    """

    managed: Managed

    @property
    def phase(self) -> Phase:
        """The phase in which it runs."""
        return Phase.IDENTITY if self.managed.unit == identity.UNIT else Phase.RESTARTS

    @property
    def title(self) -> str:
        return f"restart {self.managed.resource}, one host at a time"

    def requests(self) -> Mapping[str, Request]:
        """The files, the unit's state, and Pacemaker's status."""
        return {host: request | pacemaker.STATUS_AND_CIB for host, request in self.managed.requests().items()}

    def differs(self, view: View) -> str | None:
        """The outdated hosts, and those with a ban that an interrupted restart has left behind."""
        if hosts := self._due(view):
            return f"its files have changed on {', '.join(hosts)}"
        hosts = self._leftover_bans(view)
        return f"an earlier restart on {', '.join(hosts)} was interrupted" if hosts else None

    def outage(self, view: View) -> str:
        """The effect on clients if the only active instance is among those that restart, as a sentence; else empty."""
        status = pacemaker.quorate_status(view) if self.managed.filesystem else None
        if status is None or status.active_on(self.managed.filesystem).isdisjoint(self._due(view)):
            return ""
        name = self.managed.primitive
        return f"Clients can't reach {name} for the time of one restart: its file with passwords changes."

    def _due(self, view: View) -> list[str]:
        excluded = {*self.managed.outage_hosts(view), *self.managed.postponed(view)}
        return [host for host in self.managed.outdated(view) if host not in excluded]

    def _leftover_bans(self, view: View) -> list[str]:
        """The hosts with a ban from an interrupted restart. Such a ban expires; one that an operator has set doesn't
        (crm_resource(8)).
        """
        status = pacemaker.quorate_status(view)
        if status is None or status.cib is None:
            return []
        path = "configuration/constraints/rsc_location[@id='cli-ban-{}-on-{}']/rule/date_expression"
        bans = {host: status.cib.find(path.format(self.managed.resource, host)) for host in self.managed.files}
        return [host for host, ban in bans.items() if ban is not None]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Pacemaker restarts the instances: a ban stops one, and removing the ban starts it again. Each step is waited
        for.
        """
        await self.clear_bans(hosts, view)
        await self.restart(hosts, self._due(view), say)

    async def clear_bans(self, hosts: Hosts, view: View) -> bool:
        """Removes the bans of an interrupted restart. Returns whether there were any."""
        names, resource = self._leftover_bans(view), self.managed.resource
        for name in names:
            await (await hosts.host(name)).run("crm_resource", "--clear", "--resource", resource, "--node", name)
        return bool(names)

    async def restart(self, hosts: Hosts, names: Iterable[str], say: Say) -> None:
        """Restarts the instances on these hosts. Raises Refused before an outage, and HostError."""
        resource = self.managed.resource
        for name in names:
            host = await hosts.host(name)
            await wait_until_idle(host, RESTART_TIMEOUT)
            await self._wait_for_data(hosts, say)
            if await self._active_on(hosts, name) == {name}:
                raise Refused(
                    f"{resource} runs on no other host, so a restart would be an outage",
                    where=name,
                    todo="`quorate status` shows why. Start it on another host, then repeat the command.",
                )
            await (restart := Restart(hosts, [(name, self.managed)])).do()
            if name not in await self._active_on(hosts, name):
                raise Refused(
                    f"{resource} didn't start again on {name}. It wasn't restarted on the remaining hosts",
                    where=name,
                    todo=f"`journalctl -u {self.managed.unit}` on this host shows the reason.",
                )
            await restart.await_requests()
            say(f"{name}: {resource} restarted")

    async def _wait_for_data(self, hosts: Hosts, say: Say) -> None:
        """Waits until all instances have all data. A restarted one runs before that, and can't replace the next one.

        Raises:
            HostError: one doesn't get its data.
        """
        requests = {name: Request(galera=place) for name, place in self.managed.servers.items()}
        say = without_repeats(say)
        async for patience in Patience(DATA_TIMEOUT, 1):
            answers = (await inspect_hosts(hosts, requests)).values()
            whole = {
                each.host for each in answers if isinstance(each, HostState) and each.galera and each.galera.healthy
            }
            if not (lacking := " and ".join(name for name in requests if name not in whole)):
                return
            patience.saw(lacking)
            say(f"waiting for current data on {lacking}")
        raise HostError(
            f"{self.managed.resource} has no current data on {lacking}, so no other instance was restarted",
            todo="`quorate status` shows the reason. Repeat the command afterwards.",
        )

    async def _active_on(self, hosts: Hosts, name: str) -> frozenset[str]:
        """The nodes on which it is active, according to one of them.

        Raises:
            HostError: this node has no quorum. Its Pacemaker would still accept a ban, into a CIB that must not change.
        """
        status = pacemaker.quorate_status({name: await inspect_host(hosts, name, pacemaker.STATUS)})
        if status is None:
            raise HostError(
                f"{self.managed.resource} can't be restarted: Pacemaker has no quorum on this node",
                where=name,
                todo="`quorate status` shows the reason. Repeat the command when the node has quorum.",
            )
        return status.active_on(self.managed.primitive)


@dataclass(frozen=True)
class RestartUnreachable(ClusterStep):
    """Restarts the only instance of a service if it doesn't listen at the service's address and port.

    These have changed in the cluster file, and the instance still uses the old ones. Its clients get the new ones, so a
    restart interrupts nothing that would continue. It follows the change of the floating address, because the instance
    can't bind to an address that the node doesn't have.
    """

    managed: Managed
    service: ServiceDesign
    phase: ClassVar[Phase] = Phase.ADDRESSES

    @property
    def title(self) -> str:
        return f"restart {self.managed.resource}"

    def requests(self) -> Mapping[str, Request]:
        """The unit's state, its socket, and Pacemaker's status."""
        more = pacemaker.STATUS_AND_CIB | Request(listeners=frozenset({self.service.socket}))
        return {host: request | more for host, request in self.managed.requests().items()}

    def differs(self, view: View) -> str | None:
        """The missing socket, and the outage."""
        hosts = self.managed.unreachable_on(view)
        return f"it doesn't listen at {self.service.socket} on {hosts[0]}; {self.outage}" if hosts else None

    @property
    def outage(self) -> str:
        """The effect on clients, as a clause."""
        name = "the database" if self.service.name == mariadb.NAME else self.service.name
        return f"{name} is unreachable for the time of one restart"

    @property
    def effect_on_services(self) -> str:
        """The restarts of the services that use it, as a sentence. The resources of API services have the database's
        address as a parameter, so Pacemaker restarts them when it changes.
        """
        if self.service.name == mariadb.NAME:
            return "Pacemaker restarts all API services at the same time."
        return "Services that use it can't reach it until their own restart, later in this run."

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Restarts it without waiting for the rest of the cluster.

        Pacemaker is also restarting the services whose parameters contain the address. To wait for them would lengthen
        the outage. It starts the instance after the floating address, because of their order.

        An interrupted `crm_resource --restart` can leave `target-role=Stopped` behind. It isn't part of the design, so
        `Configure` removes it in the next run, and Pacemaker starts the instance.
        """
        await restart_at_once(await hosts.host(self.managed.unreachable_on(view)[0]), self.managed.resource)


async def restart_at_once(host: Host, resource: str) -> None:
    """Restarts all instances of a resource at the same time, through any node of the cluster."""
    restart = ("crm_resource", "--restart", "--resource", resource, f"--timeout={RESTART_TIMEOUT:g}")
    # The tool must reach its own time limit first: then it removes `target-role` itself.
    await host.run(*restart, timeout=RESTART_TIMEOUT + 30)


def outages(design: Design, view: View) -> list[str]:
    """The outages that `apply` will cause, each a sentence. `view` shows the hosts with their new files."""
    found = []
    for each in steps(design):
        if isinstance(each, RestartUnreachable) and each.differs(view):
            reason = f"because its address changes to {each.service.socket}"
            found.append(f"{_capital(each.outage)}, {reason}. {each.effect_on_services}")
        if isinstance(each, RestartManaged) and (outage := each.outage(view)):
            found.append(outage)
        if isinstance(each, ReloadManaged) and (outage := each.outage(view)):
            found.append(f"{_capital(outage)}. Services reject requests until their own restart, later in this run.")
    return found


def _capital(clause: str) -> str:
    return clause[0].upper() + clause[1:]


def notices(design: Design, view: View) -> list[str]:
    """The restarts that `apply` leaves to an operator or to a later run, each a sentence."""
    found = []
    owners = {resource: name for name, service in design.services.items() for resource in service.resources}
    plain = {(server.host, server.unit) for server in balancing.transition(design).plain(view).values()}
    for each in managed(design):
        if each.unit in RELOADED:
            continue
        postponed = each.postponed(view)
        found += [
            f"{each.unit} on {host} hasn't read its new settings, and wasn't restarted: {why}. Run `quorate apply` "
            "again afterwards."
            for host, why in postponed.items()
        ]
        found += [
            f"{each.unit} on {host} reads its new settings only when it restarts. That is an outage of the service, so "
            f"choose the time and run: quorate restart {owners[each.resource]}"
            + (WITHOUT_TLS if (host, each.unit) in plain else "")
            for host in each.outage_hosts(view)
            if host not in postponed
        ]
    return found


def obstacles(design: Design, view: View) -> list[Obstacle]:
    """Services that must restart at their new address, on a node in maintenance.

    Pacemaker would move the address at the end of the maintenance, and the service would still listen at the old one.
    """
    status = pacemaker.quorate_status(view)
    return [
        Obstacle(
            host,
            f"{each.managed.resource} must restart to listen at {each.service.socket}, but Pacemaker restarts nothing "
            "in maintenance",
            "End the maintenance, which `quorate status` describes; or restore the old address in the cluster file.",
        )
        for each in steps(design)
        if status and isinstance(each, RestartUnreachable)
        for host in each.managed.unreachable_on(view)
        if status.is_in_maintenance(host)
    ]


def steps(design: Design) -> Iterator[ReloadManaged | RestartManaged | RestartUnreachable]:
    """The steps for all units that Pacemaker runs."""
    addresses = {each.id: each.primitive.parameters.get("ip", "") for each in design.resources}
    for each in managed(design):
        if each.unit in RELOADED:
            yield ReloadManaged(each, addresses.get(front.ADDRESS, ""))
        elif each.is_cloned:
            yield RestartManaged(each)
        elif each.service:
            yield RestartUnreachable(each, each.service)
