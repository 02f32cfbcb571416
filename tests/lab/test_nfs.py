"""Images, volumes and their backups on a real NFS server, which runs in the lab's network."""

import contextlib
import os
import subprocess
from pathlib import Path

import pytest

from quorate.lab import Lab

from .conftest import Site, await_that, lab
from .test_total_loss import openstack
from .test_volumes import create

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]

SERVER = "10.20.0.254"
CLUSTER = f"""\
cluster: nas
nodes: [ctl1, ctl2, ctl3]
token: 10s
services:
  database:
  messaging: {{replicated_by: drbd}}
  identity: {{on: [ctl1, ctl2]}}
  image: {{on: [ctl2, ctl3], store: {{nfs: {{export: "{SERVER}:/nas/images"}}}}}}
  block-storage:
    on: [ctl2, ctl3]
    store: {{nfs: {{export: "{SERVER}:/nas/volumes"}}}}
    backup: {{nfs: {{export: "{SERVER}:/nas/backups"}}}}
"""
OWNERS = {"images": 64062, "volumes": 64061, "backups": 64061}


@contextlib.contextmanager
def serving(site):
    folder = site.file.parent
    for name, owner in OWNERS.items():
        (folder / "nas" / name).mkdir(parents=True, exist_ok=True)
        os.chown(folder / "nas" / name, owner, owner)
    (folder / "nfs.conf").write_text(f"""
        NFS_CORE_PARAM {{ Protocols = 4; Bind_addr = {SERVER}; Enable_UDP = false; Enable_RQUOTA = false; }}
        NFSV4 {{ Graceless = true; Only_Numeric_Owners = true; RecoveryRoot = "{folder}/clients"; }}
        NFS_KRB5 {{ Active_krb5 = false; }}
        EXPORT {{
            Export_Id = 1; Path = "{folder}/nas"; Pseudo = /nas; Protocols = 4;
            Access_Type = RW; Squash = No_Root_Squash; FSAL {{ Name = VFS; }}
        }}
    """)
    (log := folder / "nfs.log").write_text("")
    command = ("ganesha.nfsd", "-F", "-f", folder / "nfs.conf", "-L", log, "-p", folder / "nfs.pid")
    with subprocess.Popen(Lab(site.state / "lab").namespace.argv(*command)) as server:
        try:
            await_that(lambda: "NFS SERVER INITIALIZED" in log.read_text(), "the NFS server starts", 30)
            yield
        finally:
            server.kill()


@pytest.fixture(scope="module")
def nas(tmp_path_factory):
    if there := os.environ.get("QUORATE_TEST_NFS"):
        sites = [Site(Path(there))]
    else:
        (example := tmp_path_factory.mktemp("nas") / "example.yaml").write_text(CLUSTER)
        sites = lab(example.with_name("lab.yaml"), example)
    for site in sites:
        for node in ("ctl2", "ctl3"):  # Ganesha before 9.11 rejects these requests of Linux 6.19 (its issue 1385)
            site.on(node, "sh", "-c", "echo options nfsv4 directory_delegations=N >/etc/modprobe.d/nas.conf; sync")
        with serving(site):
            site.quorate("apply", timeout=2400)
            yield site


def test_an_image_becomes_a_volume_that_is_backed_up_and_restored(nas):
    volume = nas.run("volume_backup", "the data").strip()
    with (nas.file.with_name("nas") / "volumes" / f"volume-{volume}").open("rb") as file:
        assert file.read(8) == b"the data"


def test_images_and_volumes_outlast_a_power_cut(nas):
    volume = create(nas, "earlier")
    active = nas.on("ctl1", "crm_resource", "--locate", "--quiet", "--resource=block-storage-volume").strip()
    nas.quorate("drill", "power-loss", "--on", active, "--probe", "image", "--quick", "--patience", "900", timeout=1800)
    file = nas.file.with_name("nas") / "volumes" / f"volume-{volume}"
    openstack(nas, "volume", "set", "--size=2", volume)
    await_that(lambda: file.stat().st_size == 2 << 30, "the other node extends the volume", 400)
