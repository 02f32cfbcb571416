"""The cluster itself: its daemons, and Pacemaker's configuration (the CIB)."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import ClassVar

from lxml import etree

from quorate.design import cib, corosync
from quorate.design.model import Design
from quorate.design.successors import with_successors
from quorate.errors import HostError, Refused
from quorate.hosts import CommandFailed, Host, Hosts, pacemaker
from quorate.hosts.facts import Request
from quorate.hosts.idle import wait_until_idle
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.hosts.pacemaker import COROSYNC, DAEMONS, PACEMAKER
from quorate.hosts.waiting import Patience
from quorate.progress import Say
from quorate.services import front
from quorate.steps import marks
from quorate.steps.pacemaker import staging
from quorate.steps.step import ClusterStep, Phase, View, is_active

PACKAGE = "pacemaker"
CIB_FILE = "/var/lib/pacemaker/cib/cib.xml"
START_TIMEOUT = 120.0
FORM_TIMEOUT = 120.0
IDLE_TIMEOUT = 300.0
CRM_DIFF_DIFFERS = 1
APPLY_PATCH = ("cibadmin", "--patch", "--xml-pipe")
FOLDER = "/run/quorate"
VALIDATORS = {corosync.PATH: ("corosync", "-t"), front.CONFIGURATION: front.VALIDATOR}
"""By file: the command that tests it, and starts nothing."""

Element = etree._Element


@dataclass(frozen=True)
class WriteInitialConfiguration(ClusterStep):
    """Writes the CIB of a new cluster to all nodes before their first start.

    Without it, Pacemaker would start with an empty CIB. It would wait 20 s for an existing coordinator (`dc-deadtime`),
    and its scheduler would report configuration errors until it gets the real one. If any node has a CIB, or a cluster
    runs, nothing is written.
    """

    design: Design
    phase: ClassVar[Phase] = Phase.FIRST
    title: ClassVar[str] = "write the cluster's initial configuration"

    def requests(self) -> Mapping[str, Request]:
        """The file with the CIB, Pacemaker's version, whether it runs, and the nodes' IDs."""
        needed = Request(files=frozenset({CIB_FILE}), packages=frozenset({PACKAGE}), units=frozenset(DAEMONS))
        return dict.fromkeys(self.design.hosts, needed | Request(cluster=frozenset({"links"})))

    def differs(self, view: View) -> str | None:
        """Due if no node has a CIB, and Pacemaker runs on none."""
        is_known = any(state.files.get(CIB_FILE) or is_active(PACEMAKER, state) for state in view.values())
        return None if is_known else "no node has a configuration"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes the same CIB to all nodes."""
        versions = [view[name].packages.get(PACKAGE, "") for name in self.design.hosts]
        known = corosync.known_ids({host: state.corosync_nodes for host, state in view.items()})
        nodes = corosync.node_ids(self.design.hosts, known)
        content = etree.tostring(cib.initial(staging.staged(self.design, view), versions, nodes))
        for name in self.design.hosts:
            await (await hosts.host(name)).put(CIB_FILE, content, mode=0o600, owner="hacluster", group="haclient")


@dataclass(frozen=True)
class StartDaemons:
    """Starts Corosync and Pacemaker on one host."""

    host: str
    validators: tuple[tuple[str, ...], ...] = ()
    """Commands that test the host's configuration first."""
    phase: ClassVar[Phase] = Phase.START
    title: ClassVar[str] = "start Corosync and Pacemaker"

    def requests(self) -> Mapping[str, Request]:
        """The states of the daemons."""
        return {self.host: Request(units=frozenset(DAEMONS))}

    def differs(self, view: View) -> str | None:
        """The daemons that don't run."""
        down = [name for name in DAEMONS if not is_active(name, view[self.host])]
        return f"not running: {', '.join(down)}" if down else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Starts both. systemd waits until Corosync is ready. Raises Refused if a program rejects its settings."""
        host = await hosts.host(self.host)
        for command in self.validators:
            if (tested := await host.run(*command, check=False)).status:
                raise Refused(
                    f"{command[0]} rejects its configuration:\n{(tested.stderr or tested.stdout).strip()}",
                    where=self.host,
                    means="The cluster wasn't started on this host.",
                    todo=f"`journalctl -t {command[0]}` may have more. Correct it, and run `quorate apply` again.",
                )
        await host.run("systemctl", "start", "--", *DAEMONS, timeout=START_TIMEOUT)


@dataclass(frozen=True)
class ReloadCorosync(ClusterStep):
    """Makes Corosync reload its changed files on all nodes at once, after they were written everywhere."""

    hosts: tuple[str, ...]
    phase: ClassVar[Phase] = Phase.START
    title: ClassVar[str] = "reload Corosync"

    def requests(self) -> Mapping[str, Request]:
        """The marks of changed files."""
        return dict.fromkeys(self.hosts, marks.REQUEST)

    def differs(self, view: View) -> str | None:
        """The hosts with such a mark."""
        marked = [host for host in self.hosts if marks.unread_files(COROSYNC) in view[host].pending]
        return f"its files have changed on {', '.join(marked)}" if marked else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Reloads all members with one command, corosync-cfgtool(8)."""
        await (await hosts.host(self.hosts[0])).run("corosync-cfgtool", "-R")
        for name in self.hosts:
            await marks.remove(await hosts.host(name), marks.unread_files(COROSYNC))


@dataclass(frozen=True)
class WaitForQuorum(ClusterStep):
    """Waits until all nodes are members, and the cluster has quorum and a coordinator."""

    hosts: tuple[str, ...]
    phase: ClassVar[Phase] = Phase.START
    title: ClassVar[str] = "wait for quorum and a coordinator"

    def requests(self) -> Mapping[str, Request]:
        """Pacemaker's status."""
        return dict.fromkeys(self.hosts, pacemaker.STATUS_AND_CIB)

    def differs(self, view: View) -> str | None:
        """Missing quorum, or the nodes that aren't online."""
        if (status := pacemaker.quorate_status(view)) is None:
            return "no partition has quorum and a coordinator"
        absent = [host for host in self.hosts if host not in status.online]
        return f"not online: {', '.join(absent)}" if absent else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Inspects the hosts until nothing is missing."""
        async for patience in Patience(FORM_TIMEOUT):
            if (missing := self.differs(states_of(await inspect_hosts(hosts, self.requests())))) is None:
                return
            patience.saw(missing)
        raise HostError(
            f"no progress for {FORM_TIMEOUT:g} s: {missing}",
            where="the cluster",
            todo="`journalctl -u corosync -u pacemaker` on the nodes shows the reason. "
            "Check that UDP port 5405 is open on the ring networks.",
        )


@dataclass(frozen=True)
class Configure(ClusterStep):
    """Makes Quorate's part of the CIB match the design."""

    design: Design
    phase: ClassVar[Phase] = Phase.CONFIGURATION
    title: ClassVar[str] = "change the cluster's configuration"

    def requests(self) -> Mapping[str, Request]:
        """The CIB."""
        return dict.fromkeys(self.design.hosts, pacemaker.STATUS_AND_CIB)

    def differs(self, view: View) -> str | None:
        """The ids of the elements to add, change and remove."""
        both = self.before_and_after(view)
        return changes(*both) if both else "there is no cluster yet"

    def before_and_after(self, view: View) -> tuple[Element, Element] | None:
        """The two CIBs; None without a running cluster."""
        status = pacemaker.quorate_status(view)
        if status is None or status.cib is None:
            return None
        current = with_successors(status.cib, self.design)  # `ExchangeAgents` comes first
        return current, cib.merge(current, self._design(view))

    def _design(self, view: View) -> Design:
        return staging.staged(self.design, view)

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Sends the differences. Pacemaker applies the whole patch or nothing. The next inspection compares again."""
        host, patch = await self.patch(hosts, view)
        await host.run(*APPLY_PATCH, input=patch)

    async def patch(self, hosts: Hosts, view: View) -> tuple[Host, str]:
        """A host with quorum, and the patch for its configuration, which `crm_verify` has accepted.

        The patch has no version (crm_diff(8), --no-version) and contains only the changed elements. So a simultaneous
        status update or another operator's change doesn't make it fail, and isn't overwritten.
        """
        status = pacemaker.quorate_status(view)
        if status is None or status.cib is None:
            raise HostError("no partition has quorum and a coordinator", where="the cluster")
        host = await hosts.host(status.host)
        return host, await difference(host, status.cib, cib.merge(status.cib, self._design(view)))


@dataclass(frozen=True)
class StartServices(Configure):
    """Adds the resources that `Configure` has left out, because their tables didn't exist yet."""

    phase: ClassVar[Phase] = Phase.SERVICES
    title: ClassVar[str] = "start services with new databases"

    def differs(self, view: View) -> str | None:
        """The missing resources."""
        missing = staging.missing(self.design, view)
        return f"add {', '.join(missing)}" if missing else None

    def _design(self, view: View) -> Design:
        return self.design


@dataclass(frozen=True)
class RetryVolume(ClusterStep):
    """Makes Pacemaker retry a volume on a node with a new disk. Without that, a failed start is final.

    This is a step of the cluster and runs after `Configure`, because Pacemaker may not know the volume before.
    """

    node: str
    volume: str
    resource: str
    phase: ClassVar[Phase] = Phase.CONFIGURATION

    @property
    def title(self) -> str:
        return f"retry {self.resource} on {self.node}"

    def requests(self) -> Mapping[str, Request]:
        """The mark of a new disk."""
        return {self.node: marks.REQUEST}

    def differs(self, view: View) -> str | None:
        """Due if the mark exists."""
        return "its disk was replaced" if marks.new_disk(self.volume) in view[self.node].pending else None

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Clears the resource's failures on this node.

        A start that began without the disk must have failed first. Otherwise its failure would follow the cleanup.
        """
        host = await hosts.host(self.node)
        await wait_until_idle(host, IDLE_TIMEOUT)
        await host.run("crm_resource", "--cleanup", "--resource", self.resource, "--node", self.node)
        await marks.remove(host, marks.new_disk(self.volume))


async def difference(host: Host, old: Element, new: Element) -> str:
    """The patch that turns one CIB into another, after `crm_verify` has accepted the new one. See `Configure.patch`."""
    before, after = f"{FOLDER}/cib-old.xml", f"{FOLDER}/cib-new.xml"
    await host.put(before, etree.tostring(old), mode=0o600)
    await host.put(after, etree.tostring(new), mode=0o600)
    await host.run("crm_verify", "--verbose", "--xml-file", after)
    compare = ("crm_diff", "--no-version", "--original", before, "--new", after)
    patch = await host.run(*compare, check=False)
    if patch.status != CRM_DIFF_DIFFERS:
        raise CommandFailed(host.name, compare, patch.status, patch.stdout, patch.stderr)
    await host.run("rm", "-f", "--", before, after)
    return patch.stdout


def changes(old: Element, new: Element) -> str | None:
    """The difference between the configurations of two CIBs, by id; None if they are equal."""
    before, after = _elements(old), _elements(new)
    groups = {
        "add": [id_ for id_ in after if id_ not in before],
        "change": [id_ for id_ in after if id_ in before and after[id_] != before[id_]],
        "remove": [id_ for id_ in before if id_ not in after],
    }
    if not any(groups.values()) and old.get("validate-with") == new.get("validate-with"):
        return None
    return "; ".join(f"{verb} {', '.join(ids)}" for verb, ids in groups.items() if ids) or "change the schema"


def _elements(root: Element) -> dict[str, bytes]:
    """Every resource, constraint, property and so on as canonical XML, by id."""
    found = [each for each in root.iterfind("configuration/*/*[@id]") if each.tag != "cluster_property_set"]
    found += root.iterfind("configuration/crm_config/cluster_property_set/nvpair")
    return {str(each.get("id")): etree.tostring(each, method="c14n") for each in found}
