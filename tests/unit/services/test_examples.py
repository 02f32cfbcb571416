"""The real programs accept the configuration of every example."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from quorate.cli.site import Site
from quorate.converge.files import write
from quorate.credentials.secrets import new_ceph_key
from quorate.design.model import HostDesign
from quorate.services import ceph, front

EXAMPLES = sorted((Path(__file__).parents[3] / "examples").glob("*.yaml"))


def installed(site: Site, host: HostDesign, root: Path) -> dict[str, Path]:
    """Writes a host's files below a folder. The paths of these files in their texts lead there, too."""
    paths = re.compile(b"|".join(re.escape(file.path.encode()) for file in host.files))
    for file in host.files:
        path = Path(f"{root}{file.path}")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(paths.sub(lambda found: bytes(root) + found[0], write(host.name, file, site.secret).content))
    return {file.path: Path(f"{root}{file.path}") for file in host.files}


@pytest.mark.needs("haproxy")
@pytest.mark.parametrize("example", EXAMPLES, ids=lambda path: path.stem)
def test_haproxy_accepts_its_configuration(example: Path, tmp_path: Path) -> None:
    site = Site.open(Path(shutil.copy(example, tmp_path)))
    site.secrets.create(())
    for use in site.cluster.ceph_uses:
        site.secrets.replace(ceph.secret(use, site.cluster), new_ceph_key())
    site.make_secrets()
    for host in site.design.hosts.values():
        if path := installed(site, host, tmp_path / host.name).get(front.CONFIGURATION):
            done = subprocess.run(["haproxy", "-c", "-f", path], capture_output=True, text=True, timeout=30)
            assert done.returncode == 0, done.stderr
            assert "WARNING" not in done.stderr
