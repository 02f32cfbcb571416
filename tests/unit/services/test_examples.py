"""The real programs accept the configuration of every example."""

import os
import re
import shutil
import subprocess
from fnmatch import fnmatch
from pathlib import Path

import pytest
from lxml import etree
from tests.certificates import issue

from quorate.credentials.secrets import new_ceph_key
from quorate.design import cib, corosync
from quorate.design.model import HostDesign
from quorate.services import front
from quorate.services.blocks import ceph
from quorate.site import Site
from quorate.steps.host.files import write

EXAMPLES = sorted((Path(__file__).parents[3] / "examples").glob("*.yaml"))


def installed(site: Site, host: HostDesign, root: Path) -> dict[str, Path]:
    """Writes a host's files below a folder. The paths of these files in their texts lead there, too."""
    paths = re.compile(b"|".join(re.escape(file.path.encode()) for file in host.files))
    for file in host.files:
        path = Path(f"{root}{file.path}")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(paths.sub(lambda found: bytes(root) + found[0], write(host.name, file, site.secret).content))
        path.chmod(0o600)
    return {file.path: Path(f"{root}{file.path}") for file in host.files}


VALIDATORS = {
    front.CONFIGURATION: ("haproxy", "-c", "-f", "{}"),
    corosync.PATH: ("corosync", "-f", "-t", "-c", "{}"),
    "/etc/drbd.d/*.res": ("/usr/lib/drbd/drbdadm-84", "--config-file", "{}", "sh-nop"),
    "/etc/mysql/*/*.cnf": ("mariadbd", "--defaults-file={}", "--user=root", "--help", "--verbose"),
    "/etc/quorate/firewall.nft": ("nft", "--check", "--file", "{}"),
    "/etc/quorate/migration/sshd_config": ("/usr/sbin/sshd", "-t", "-f", "{}"),
    "/etc/ssh/ssh_config.d/*": ("ssh", "-G", "-F", "{}", "host"),
}
"""By path: the command that tests a file, and starts nothing."""
AS_HOST = ("unshare", "--uts", "--net", "sh", "-c", 'hostname "$0" && exec "$@"')


@pytest.mark.skipif(os.geteuid() != 0, reason="NOT RUN: namespaces need root")
@pytest.mark.needs("haproxy", "corosync", "/usr/lib/drbd/drbdadm-84", "mariadbd", "nft", "crm_verify")
@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.stem)
def test_each_program_accepts_its_configuration(example: Path, tmp_path: Path) -> None:
    site = Site.open(Path(shutil.copy(example, tmp_path)))
    site.secrets.create(())
    for use in site.cluster.ceph_uses:
        site.secrets.replace(ceph.secret(use, site.cluster), new_ceph_key())
    for name in (each for each in site.secret_names() if each.startswith("ca-")):
        site.secrets.replace(name, issue(tmp_path / "ca", "bmc").read_bytes())
    (site.secrets.folder / "backup-ssh-hosts").write_text("backup ssh-ed25519 AAAA\n")
    site.make_secrets()
    (tmp_path / "cib.xml").write_bytes(etree.tostring(cib.initial(site.design, ["2.1.5"])))
    Path("/run/sshd").mkdir(mode=0o755, exist_ok=True)
    commands = [("any", ["crm_verify", "--xml-file", str(tmp_path / "cib.xml")])]
    for host in (*site.design.hosts.values(), *site.design.compute_hosts.values()):
        for name, path in installed(site, host, tmp_path / host.name).items():
            if name == corosync.PATH:  # it doesn't name the key's usual path
                path.write_text(path.read_text().replace("totem {", f"totem {{\n keyfile: {path.parent}/authkey"))
            if name.endswith(".nft"):  # the host defines the numbers of its users
                path.write_text(re.sub(r"\$[\w-]+", "1", path.read_text()))
            found = (words for pattern, words in VALIDATORS.items() if fnmatch(name, pattern))
            commands += [(host.name, [word.format(path) for word in words]) for words in found]
    assert len(commands) > len(site.design.hosts)
    for host, command in commands:
        done = subprocess.run([*AS_HOST, host, *command], capture_output=True, text=True, timeout=60)
        assert done.returncode == 0, f"{command}: {done.stderr}"
        assert command[0] != "haproxy" or "WARNING" not in done.stderr
