"""The release of OpenStack on each host, and whether it has the packages of the site's lock. Pure."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from quorate.cluster.model import Cluster
from quorate.cluster.releases import RELEASES
from quorate.design.model import Design
from quorate.environments import contents, lock
from quorate.live.releases import Standing
from quorate.node.health.paths import listed
from quorate.services.compute.hypervisor import PROGRAM


@dataclass(frozen=True)
class Software:
    """The OpenStack of a host."""

    releases: list[str]
    """Two during an upgrade. Empty if the host doesn't answer, or has none yet."""
    environments: list[str]
    """The names of their folders."""


def request(design: Design, name: str) -> dict[str, list[str]]:
    """A part of that for `quorate.node.inspection.reserves`."""
    links = [each.environment for each in RELEASES.values() if each.environment]
    return {"links": links, "scripts": [PROGRAM] * (name in design.compute_hosts)}


def interpret(design: Design, controllers: Standing, answers: Mapping[str, Any]) -> dict[str, Software]:
    """By host with OpenStack in its design."""
    found = {}
    for name in (name for name, host in design.all_hosts.items() if host.releases):
        targets = answers.get(name, {}).get("targets", {})
        names = {*controllers.installed.get(name, {}).values()}
        names |= {each.name for each in RELEASES.values() if each.python == targets.get(PROGRAM)}
        links = [each.environment for each in RELEASES.values() if each.name in names]
        found[name] = Software(sorted(names), [targets[each] for each in links if each in targets])
    return found


def warnings(cluster: Cluster, controllers: Standing, found: Mapping[str, Software]) -> Iterator[str]:
    """What `upgrade` has yet to do."""
    release = RELEASES[cluster.openstack]
    if sentence := controllers.sentence(release.name):
        yield sentence
    elif release.environment:
        if left := [name for name, each in found.items() if {*each.releases} - {release.name}]:
            yield f"OpenStack {release.name} hasn't reached {listed(left)}. Run `quorate apply`."
        wanted = {name: contents.of_host(cluster, name, release).manifest.name for name in found}
        if behind := [name for name, each in found.items() if {*each.environments} - {wanted[name]}]:
            yield f"The packages of OpenStack on {listed(behind)} differ from the lock. `quorate upgrade` installs it."
        if newer := ", ".join(each.name for each in lock.of(cluster, release).outdated()):
            yield f"Quorate's lock has newer packages than the site's: {newer}. Run `quorate packages renew`."
