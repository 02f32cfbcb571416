"""The hosts of a new cluster: their fence devices, the access to them, and the installation of packages."""

import re
import subprocess
from pathlib import Path

from quorate.steps.pacemaker import fencer

from .conftest import Site, await_that

UNIT = "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
CONTROL = "Package: {}\nVersion: 1\nArchitecture: all\nMaintainer: nobody <nobody@invalid>\nDescription: eager\n"
POSTINST = "#!/bin/sh\nset -e\nsystemctl enable eager\nsystemctl start eager\n"
PACKAGE = """
set -e; cd "$(mktemp --directory)"; mkdir -p p/DEBIAN p/usr/lib/systemd/system
printf %s "$1" > p/usr/lib/systemd/system/$0.service; printf %s "$2" > p/DEBIAN/control
printf %s "$3" > p/DEBIAN/postinst; chmod 755 p/DEBIAN/postinst; dpkg-deb --build p /root/$0.deb
"""
INSTALL = """
import asyncio, sys
from pathlib import Path
from quorate.cli.site import Site
from quorate.converge.packages import InstallPackages
from quorate.hosts.inspection import inspect_hosts

async def main():
    step = InstallPackages("ctl3", (f"/root/{sys.argv[2]}.deb",), (f"{sys.argv[2]}.service",))
    async with Site.open(Path(sys.argv[1])).hosts() as hosts:
        await step.do(hosts, await inspect_hosts(hosts, step.requests()), print)

asyncio.run(main())
"""


def install(site: Site, name: str) -> None:
    """A package with a unit of this name. Its script starts `eager`."""
    site.on("ctl3", "sh", "-c", PACKAGE, name, UNIT, CONTROL.format(name), POSTINST)
    subprocess.run(site.python("-c", INSTALL, site.file, name), timeout=300, check=True)


def can_fence_each_other(site: Site) -> bool:
    def targets(node: str) -> set[str]:
        return {*re.findall(r"^fence-(\w+)", site.on(node, "stonith_admin", "--list-registered"), re.MULTILINE)}

    nodes = {"ctl1", "ctl2", "ctl3"}
    return all(targets(node) == nodes - {node} for node in nodes)


def test_each_node_of_a_new_cluster_can_fence_all_others(galera: Site) -> None:
    """This runs first, because any change of a constraint makes the fencer read its devices again."""
    assert can_fence_each_other(galera)


def test_apply_registers_a_device_that_the_fencers_have_lost(galera: Site) -> None:
    """Pacemaker 3.0.0 takes the deletion of an operation for that of its device."""
    operation = '<op id="extra" name="stop" interval="0s"/>'
    device = f'<primitive id="fence-ctl3"><operations>{operation}</operations></primitive>'
    galera.on("ctl1", "cibadmin", "--modify", "--scope=resources", f"--xml-text={device}")
    galera.on("ctl1", "cibadmin", "--delete", f"--xml-text={operation}")
    await_that(lambda: not can_fence_each_other(galera), "a fencer has lost the device", 20)
    assert " lacks fence-ctl3" in str(galera.json("apply")["steps"])
    assert can_fence_each_other(galera)
    assert fencer.CONSTRAINT not in galera.on("ctl1", "cibadmin", "--query")


def test_an_installation_blocks_the_start_of_its_own_units_only(galera: Site) -> None:
    """Keystone's package enables and starts its unit. With a masked unit, its installation would fail."""
    try:
        install(galera, "eager")
        assert galera.on("ctl3", "systemctl", "is-enabled", "eager").strip() == "enabled"
        assert galera.on("ctl3", "systemctl", "is-active", "eager", check=False).strip() == "inactive"
        install(galera, "later")
        assert galera.on("ctl3", "systemctl", "is-active", "eager", check=False).strip() == "active"
    finally:
        galera.on("ctl3", "systemctl", "disable", "--now", "eager", check=False)
        galera.on("ctl3", "sh", "-c", "dpkg --purge eager later; rm /var/lib/quorate/pending/new:*", check=False)


def test_wrong_ssh_keys_are_named(galera: Site, tmp_path: Path) -> None:
    other_key = _other_key(tmp_path / "other")
    hosts_key = re.sub(rb"(?m)^ctl2 .*", b"ctl2 " + other_key, (galera.state / "lab/known_hosts").read_bytes())
    _refused_with(galera, galera.state / "lab/known_hosts", hosts_key, "ctl2", "host key")
    _refused_with(galera, galera.state / "lab/ssh_key", (tmp_path / "other").read_bytes(), "key")
    assert not galera.json("plan")


def _refused_with(site: Site, file: Path, content: bytes, *words: str) -> None:
    kept = file.read_bytes()
    file.write_bytes(content)
    try:
        refused = site.quorate("apply", status=1).stderr
    finally:
        file.write_bytes(kept)
    assert all(word in refused for word in words)


def _other_key(file: Path) -> bytes:
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", file], check=True)
    return b" ".join(file.with_suffix(".pub").read_bytes().split()[:2])
