"""The package updates that a host can get, and what speaks against them."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from quorate.cluster.keys.schema import ENGINES
from quorate.cluster.releases import DEFAULT
from quorate.errors import Refused
from quorate.hosts import Host
from quorate.progress import Say
from quorate.steps.host import patch_targets
from quorate.steps.host.packages import APT, INSTALL_TIMEOUT, NONINTERACTIVE

UPGRADE = (*APT, "upgrade", "--with-new-pkgs", "--no-install-recommends")
"""Removes nothing. A new kernel is a new package."""
NEED_REBOOT = re.compile(r"linux-image-.*|.*-microcode|firmware-.*|libc6|libssl.*|systemd|dbus|openvswitch-.*")
RELEASES = {
    "base-files": 1,
    "python3-django-horizon": 1,
    **{f"python3-{project}": 1 for project in ENGINES.values()},
    **dict.fromkeys(("mariadb-server", "rabbitmq-server", "ovn-common"), 2),
}
"""By package: how many leading numbers of its version must stay. A new release may change data, or protocols."""


@dataclass(frozen=True)
class Updates:
    """Those of one host."""

    versions: Mapping[str, tuple[str, str]]
    """By package: the installed version, which is empty for a new one, and the next."""
    kept_back: tuple[str, ...] = ()

    @property
    def need_reboot(self) -> bool:
        """Whether a restart of the cloud's programs would leave old code running."""
        return any(map(NEED_REBOOT.fullmatch, self.versions))

    def blockers(self) -> Iterator[str]:
        """The updates that leave the release."""
        for name, (old, new) in self.versions.items():
            if old and name in RELEASES and _numbers(old)[: RELEASES[name]] != _numbers(new)[: RELEASES[name]]:
                yield f"{name} {new} is another release than {old}. Remove its source from apt, or hold the package."


def _numbers(version: str) -> list[str]:
    return re.findall(r"\d+", version.split(":", 1)[-1])


def parse(simulation: str) -> Updates:
    """Reads the output of `apt-get --simulate`."""
    found = re.findall(r"^Inst (\S+) (?:\[(\S+)\] )?\((\S+)", simulation, re.MULTILINE)
    kept = re.search(r"kept back:\n((?: .*\n)+)", simulation)
    return Updates({name: (old, new) for name, old, new in found}, tuple(kept[1].split()) if kept else ())


async def refresh(host: Host) -> None:
    """Updates apt's lists. An unreachable source is an error: the hosts would get different versions."""
    await host.run(*APT, "update", "--error-on=any", under=NONINTERACTIVE, timeout=INSTALL_TIMEOUT)


async def available(host: Host) -> Updates:
    """According to apt's present lists."""
    return parse((await host.run(*UPGRADE, "--simulate", under=NONINTERACTIVE, timeout=INSTALL_TIMEOUT)).stdout)


async def download(host: Host) -> None:
    """Downloads the packages while the host is still in service."""
    await host.run(*UPGRADE, "--download-only", under=NONINTERACTIVE, timeout=INSTALL_TIMEOUT)


async def check_patches(host: Host, found: Updates, say: Say, means: str, root: str = "/") -> None:
    """Raises Refused if a service couldn't start with these updates. It changes nothing."""
    if not (versions := {name: new for name, (_, new) in found.versions.items() if "python" in name}):
        return
    if errors := await patch_targets.missing(host, root, DEFAULT, versions, say):
        raise Refused(
            "\n  - ".join(["with the updates, OpenStack's services wouldn't start:", *errors]),
            where=host.name,
            means=means,
            todo="Use a release of Quorate that supports them. Or run `apt-mark hold PACKAGE` on the hosts, for the "
            f"package with that module. These have updates: {', '.join(versions)}.",
        )
