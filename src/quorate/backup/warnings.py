"""What `quorate status` and `quorate check` report about backups."""

import time
from pathlib import Path

from quorate.backup import attempts, site_settings, verified
from quorate.cluster.model import Cluster
from quorate.live import State, backups
from quorate.site import Site


def of_running(site: Site, state: State) -> list[str]:
    """The warnings, each a sentence. Records those about a schedule in the state folder, for `recorded`."""
    found = backups.warnings(site.design, state, time.time())
    scheduled = backups.hosts(site.design)
    if any(state.nodes[host].reachable for host in scheduled):
        attempts.observed(site.folder, found)
        verified.observed(site.folder, backups.latest(state.verifications))
    unverified, failing = recorded(site.cluster, site.folder)
    if failing and not scheduled:
        found.append(f"{_sentence(failing)} `quorate backup` makes a new one.")
    if unverified:
        found.append(f"{_sentence(unverified)} `quorate backup verify` restores the latest one, as a test.")
    if site_settings.is_outdated(site):
        found.append("The backups lack the current cluster file or secrets. `quorate apply` adds them.")
    return found


def recorded(cluster: Cluster, folder: Path) -> tuple[str, str]:
    """From the state folder: why no backup is known to be good, and why there is no recent one. Each may be empty."""
    database, now = cluster.services.database, time.time()
    if not database or not database.backup:
        return "", ""
    return verified.problem(folder, now), attempts.problem(folder, now, has_schedule=bool(database.backup.every))


def _sentence(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."
