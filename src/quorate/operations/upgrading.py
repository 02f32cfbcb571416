"""The upgrade of a host's packages: free it, install them, restart it, and give it its roles back.

Marks on the host say that it has begun, that it is free, which boot must end, and that only its return is left. Each
step is idempotent.
"""

import json
from collections.abc import Sequence
from dataclasses import dataclass

from quorate import node
from quorate.design.model import HostDesign
from quorate.errors import HostError, Refused
from quorate.hosts import CommandFailed, Host, Hosts, guests
from quorate.hosts.pacemaker import DAEMONS
from quorate.hosts.turns import in_turns
from quorate.hosts.waiting import until
from quorate.node.tasks import maintenance
from quorate.operations import draining, environment_updates, routine, updates
from quorate.operations.draining import USUAL, ServersStay, Terms
from quorate.operations.updates import Updates
from quorate.progress import Say
from quorate.services.compute.hypervisor import COMPUTE
from quorate.services.network.chassis import SWITCH
from quorate.site import Site
from quorate.steps import locks, marks
from quorate.steps.host.packages import INSTALL_TIMEOUT, NONINTERACTIVE
from quorate.steps.host.units import WITHOUT_SYSV

BEGUN, FREE, REBOOT, RETURNING = "upgrade", "upgrade-free", "upgrade-reboot:", "upgrade-returning"
REASON = f"{maintenance.REASON}: upgrade"
REQUIRED = "/run/reboot-required"
LOG = "/var/log/quorate-upgrade.log"
DETACHED = ("setsid", "--wait", "sh", "-c", f'exec "$@" </dev/null >>{LOG} 2>&1', "sh", *NONINTERACTIVE)
"""dpkg finishes its work if the connection ends."""
SPACE = 1 << 30
"""Free bytes that the installation needs."""
BOOT_TIMEOUT, RESTART_TIMEOUT = 1800.0, 600.0
STAYS_OUT = "This host stays out of service. No further one was changed."


@dataclass(frozen=True)
class Candidate:
    """A host before its upgrade."""

    name: str
    updates: Updates
    blockers: tuple[str, ...] = ()
    has_begun: bool = False
    reboots: bool = False
    environment: environment_updates.Update | None = None
    uses_debian: bool = True
    """Whether its OpenStack is that of Debian's packages."""

    @property
    def is_due(self) -> bool:
        """Whether there is anything to do."""
        return bool(self.updates.versions or self.environment) or self.has_begun or self.reboots


async def survey(site: Site, hosts: Hosts, only: Sequence[str] = (), *, revert: bool = False) -> list[Candidate]:
    """These hosts, or all: an unfinished one first, then the controllers. Changes only apt's lists.

    `revert` has the opposite order, so it begins with the host that was changed last. It leaves Debian's packages out.
    """

    async def one(name: str) -> Candidate:
        try:
            return await _examine(site, await hosts.host(name), revert)
        except HostError as error:
            return Candidate(name, Updates({}), (error.what,))

    names = [each for each in site.cluster.all_hosts if each in only or not only]
    return sorted(await in_turns(hosts, names[::-1] if revert else names, one), key=lambda each: not each.has_begun)


async def _examine(site: Site, host: Host, revert: bool) -> Candidate:
    if has_begun := await _exists(host, f"{marks.FOLDER}/{BEGUN}"):
        await locks.run_locked(host, BEGUN, "true", timeout=INSTALL_TIMEOUT)  # dpkg may still run
    environment, found = await environment_updates.available(site.cluster, host, revert=revert), Updates({})
    if not revert:
        await updates.refresh(host)
        found = await updates.available(host)
    elif not environment and not has_begun:
        return Candidate(host.name, found)
    blockers = [*found.blockers()]
    if (revert or not has_begun) and (await host.run("dpkg", "--audit", check=False)).stdout:
        blockers.append("an earlier installation is incomplete. `dpkg --audit` shows what to do.")
    free = (await host.run("df", "--block-size=1", "--output=avail", "/usr", "/var")).stdout.split()[1:]
    if found.versions and min(map(int, free)) < SPACE:
        blockers.append("/usr and /var need 1 GiB of free space. Try `apt-get clean`.")
    reboots, uses_debian = (
        found.need_reboot or await _awaits_reboot(host),
        _uses_debian(site.design.all_hosts[host.name]),
    )
    return Candidate(host.name, found, tuple(blockers), has_begun, reboots, environment, uses_debian)


def _uses_debian(host: HostDesign) -> bool:
    return not any(each.environment for each in host.releases)


async def upgrade(
    site: Site,
    hosts: Hosts,
    name: str,
    say: Say,
    terms: Terms = USUAL,
    environment: environment_updates.Update | None = None,
    *,
    revert: bool = False,
) -> dict[str, str]:
    """Returns the servers that have prevented its updates or its reboot, each with the reason.

    Raises Refused or HostError. Only then does the host stay out of service.
    """
    host, stuck, stopped = await hosts.host(name), {}, list[str]()
    is_returning = not environment and await _exists(host, f"{marks.FOLDER}/{RETURNING}")
    if not is_returning or (not revert and (await updates.available(host)).versions):
        stuck = await _free(site, hosts, name, say, terms)
        stuck = stuck or await _renew(site, hosts, name, say, terms, stopped, environment, revert)
        await marks.make(await hosts.host(name), RETURNING)
    await (await draining.end_maintenance(site, hosts, name, REASON)).do(say)
    await routine.wait_for_services(hosts, site.design, say)
    host = await hosts.host(name)
    for each in {*stopped}.difference(await guests.running(host) if stopped else ()):
        say(f"the server {each} hasn't started again. To start it: `openstack server reboot --hard {each}`")
    await host.run("find", marks.FOLDER, "-name", f"{BEGUN}*", "!", "-name", REBOOT + await _boot(host), "-delete")
    return stuck


async def _free(site: Site, hosts: Hosts, name: str, say: Say, terms: Terms) -> dict[str, str]:
    """Returns the servers that prevent it."""
    host = await hosts.host(name)
    try:
        work = await draining.maintain(site, hosts, name, REASON, terms)
        await marks.remove(host, RETURNING)
        await marks.make(host, BEGUN)
        await work.do(say)
    except ServersStay as error:
        if await _exists(host, f"{marks.FOLDER}/{FREE}"):
            means, todo = "Its upgrade is unfinished.", "Stop these servers, or add `--stop-servers`."
            raise Refused(error.what, means=means, todo=todo) from None
        return dict(error.reasons)
    await marks.make(host, FREE)
    return {}


async def _renew(
    site: Site,
    hosts: Hosts,
    name: str,
    say: Say,
    terms: Terms,
    stopped: list[str],
    environment: environment_updates.Update | None,
    revert: bool,
) -> dict[str, str]:
    """Adds to the `stopped` servers. Returns those that prevent a reboot."""
    host, late = await hosts.host(name), list[str]()
    await routine.wait_for_services(hosts, site.design, say)
    if name in site.cluster.nodes:
        await host.run("systemctl", "stop", *DAEMONS, timeout=RESTART_TIMEOUT)
    if not revert:
        await _install(host, site.design.all_hosts[name], say)
    reboots = await _awaits_reboot(host)
    if name in site.cluster.compute_nodes:
        # A user can start a stopped server on a disabled node, as long as nova-compute runs.
        await host.run("systemctl", "stop", COMPUTE, timeout=RESTART_TIMEOUT)
        running = await guests.running(host)
        if running and not (late := [each for each in running if each not in terms.may_stop]):
            say(f"stopping servers: {', '.join(running)}")
            await guests.shut_down(host, running)  # Nova doesn't notice that, and resumes them at its start
            stopped += running
    if environment:
        await environment.switch(host, say)
    if reboots and not late:
        say("rebooting")
        await _reboot(hosts, name)
    else:  # a package restarts its own daemon, but not the users of its library
        units = [each.name for each in site.design.all_hosts[name].units if each.enabled and each.name != SWITCH]
        services = [each for each in units if each.endswith(".service")]
        await host.run("systemctl", "restart", "--", *services, timeout=RESTART_TIMEOUT)
    return dict.fromkeys(late if reboots else (), "was started before the host's reboot")


async def _install(host: Host, design: HostDesign, say: Say) -> None:
    found = await updates.available(host)  # apt's timer may have changed the lists
    if blocker := next(found.blockers(), None):
        raise HostError(blocker, where=host.name, todo="Then run `quorate upgrade` again.")
    if _uses_debian(design):
        await updates.check_patches(host, found, say, STAYS_OUT)
    if found.need_reboot:
        await marks.make(host, REBOOT + await _boot(host))
    say(f"installing packages: {len(found.versions)}")
    await host.put(LOG, b"", mode=0o600)
    enabled = {each.name for each in design.units if each.enabled}
    disabled = [each for each in design.units if not each.enabled]
    request = {
        "files": [each.path for each in design.files],
        "stopped": [*(each.name for each in disabled if each.beside not in enabled), *enabled.intersection(DAEMONS)],
        "disabled": [each.name for each in disabled],
    }
    under = (*DETACHED, *WITHOUT_SYSV, "python3", "-IS", "-c", node.program("tasks/upgrade"), json.dumps(request))
    try:
        await locks.run_locked(host, BEGUN, *updates.UPGRADE, under=under, timeout=INSTALL_TIMEOUT)
    except CommandFailed:
        lines = (await host.run("tail", "--lines=8", LOG)).stdout.splitlines()
        raise HostError(
            "\n    ".join(["the installation has failed:", *lines]),
            where=host.name,
            means=STAYS_OUT,
            todo=f"{LOG} there has apt's output. Solve the problem, and run `quorate upgrade` again.",
        ) from None


async def _reboot(hosts: Hosts, name: str) -> None:
    before = await _boot(host := await hosts.host(name))
    await host.run("systemd-run", "--quiet", "--on-active=1", "--timer-property=AccuracySec=1", "systemctl", "reboot")

    async def is_back() -> bool:
        return await _boot(await hosts.host(name)) != before

    if not await until(is_back, BOOT_TIMEOUT, every=2):
        todo = "Look at its console. When it runs, run `quorate upgrade` again."
        raise HostError(f"it isn't back {BOOT_TIMEOUT:g} s after its reboot", where=name, todo=todo)


async def _awaits_reboot(host: Host) -> bool:
    return await _exists(host, REQUIRED) or await _exists(host, f"{marks.FOLDER}/{REBOOT}{await _boot(host)}")


async def _boot(host: Host) -> str:
    return (await host.run("cat", "/proc/sys/kernel/random/boot_id")).stdout.strip()


async def _exists(host: Host, path: str) -> bool:
    return not (await host.run("test", "-e", path, check=False)).status
