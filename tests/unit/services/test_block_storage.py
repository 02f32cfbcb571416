"""Cinder with a replicated volume group, and with other stores."""

import pytest

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.cluster.text.writing import write
from quorate.services.block_storage import iscsi_targets
from quorate.services.parts import Colocation, Order, Part, Reach

from .blueprints import clones, part, text

FILE = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices:\n  database:\n  messaging:\n  identity:\n"


def cluster(keys: str) -> Cluster:
    return load(f"{FILE}  block-storage: {keys}\n".encode(), "lab.yaml")


def configuration(built: Part, host: str = "ctl1") -> str:
    return next(text(file) for file in built.files[host] if file.path.endswith("cinder.conf"))


@pytest.fixture
def replicated() -> Part:
    """Cinder with the store `drbd`."""
    return part("block-storage", cluster("{store: drbd, size: 8GiB}"))


def test_group_targets_address_and_cinder_volume_move_together(replicated: Part) -> None:
    (volume,) = replicated.volumes
    assert (volume.hosts, volume.group, volume.size) == (("ctl1", "ctl2"), "quorate-volumes", 8 << 30)
    with_primary = {
        each.resource
        for each in replicated.constraints
        if isinstance(each, Colocation) and (each.with_resource, each.with_role) == ("volumes-volume", "Promoted")
    }
    assert with_primary == {
        "volumes-filesystem",
        "volumes-backing-disk",
        "volumes-address",
        "block-storage-volume-clone",
    }
    order = {
        (each.first, each.then)
        for each in replicated.constraints
        if isinstance(each, Order) and each.kind == "Mandatory" and each.symmetrical
    }
    assert order >= {
        ("volumes-volume", "volumes-filesystem"),
        ("volumes-filesystem", "volumes-address"),
        ("volumes-filesystem", "block-storage-volume-clone"),
    }


def test_cinder_exports_the_volumes_at_the_address_that_moves(replicated: Part) -> None:
    conf = configuration(replicated)
    assert "enabled_backends = main\n" in conf
    assert "volume_group = quorate-volumes\n" in conf
    assert "target_ip_address = 10.20.0.23\n" in conf
    (listener,) = [each for each in replicated.listeners["ctl2"] if each.port == 3260]
    assert (listener.address, listener.reach) == ("10.20.0.23", Reach.NETWORK)


def test_the_apis_stay_active_on_both_hosts(replicated: Part) -> None:
    (service,) = replicated.services
    assert (service.volume, service.needs_volume) == ("volumes", False)
    assert service.resources[:3] == iscsi_targets.RESOURCES
    assert {clone.id: clone.meta.get("clone-max") for clone in clones(replicated)} == {
        "block-storage-api-clone": None,
        "block-storage-volume-clone": "1",
    }


def test_lvm_never_finds_the_group_below_drbd(replicated: Part) -> None:
    (lvm,) = [text(file) for file in replicated.files["ctl1"] if file.path == "/etc/lvm/lvmlocal.conf"]
    assert "scan_lvs = 0\n" in lvm


@pytest.mark.parametrize(
    ("store", "lines", "package"),
    [
        (
            "{rbd: {rbd_pool: volumes, rbd_secret_uuid: 457eb676-33da-42ec-9a8c-9293d545c337}}",
            ["volume_driver = cinder.volume.drivers.rbd.RBDDriver", "rbd_pool = volumes"],
            "python3-rbd",
        ),
        (
            "{nfs: {export: 'nas:/srv/volumes', nfs_snapshot_support: 'true'}}",
            ["nas_host = nas", "nas_share_path = /srv/volumes", "nfs_snapshot_support = true"],
            "nfs-common",
        ),
        (
            "{cinder.volume.drivers.pure.PureISCSIDriver: {san_ip: 10.20.0.90}}",
            ["volume_driver = cinder.volume.drivers.pure.PureISCSIDriver", "san_ip = 10.20.0.90"],
            "cinder-volume",
        ),
    ],
)
def test_the_options_of_another_store_reach_its_driver(store: str, lines: list[str], package: str) -> None:
    built = part("block-storage", cluster(f"{{store: {store}}}"))
    assert not built.volumes
    assert tuple(built.listeners) == ("ctl1", "ctl2", "ctl3")
    conf = configuration(built, "ctl3").partition("\n[main]\n")[2].partition("\n[")[0].splitlines()
    assert set(lines) < set(conf)
    assert not [line for line in conf if line.startswith(("export", "mount_options"))]
    assert package in built.packages["ctl3"]


def test_without_a_store_the_site_chooses_its_back_ends() -> None:
    built = part("block-storage", cluster(""))
    assert not built.volumes
    conf = configuration(built)
    assert "enabled_backends = lvm\n" in conf
    assert "volume_group = cinder-volumes\n" in conf


@pytest.mark.parametrize("keys", ["{store: drbd, vip: 10.20.0.77}", "{store: {rbd: {rbd_pool: volumes}}}", ""])
def test_a_store_is_written_as_it_is_read(keys: str) -> None:
    written = cluster(keys)
    assert load(write(written, {}).encode(), "written.yaml") == written


def test_compute_nodes_need_a_link_to_the_volumes() -> None:
    services = "{database: , messaging: , identity: , image: , placement: , compute: , network: , block-storage: %s}"
    head = "cluster: cloud\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: {cmp1: {links: {%s}}}\nservices: "
    text = head + services % "{store: drbd, vip: 10.22.0.23}"
    with pytest.raises(ClusterFileError, match="cmp1 has no link to storage"):
        load((text % "").encode(), "cloud.yaml")
    load((text % "storage: {}").encode(), "cloud.yaml")


def test_the_backup_service_moves_with_the_volume_service(replicated: Part) -> None:
    site = cluster("{store: drbd, backup: {nfs: {export: 'a:/backups'}}}")
    built = part("block-storage", site)
    assert [each.id for each in built.resources] == [each.id for each in replicated.resources]
    workers = {each.primitive.id: each.primitive.parameters.get("workers") for each in clones(built)}
    assert workers["block-storage-volume"] == "cinder-backup.service"
    assert workers["block-storage-api"] == "cinder-scheduler.service"
    assert "backup_share = a:/backups\n" in configuration(built)
    assert load(write(site, {}).encode(), "again.yaml") == site


@pytest.mark.parametrize(
    ("backup", "option"),
    [
        ("{nfs: {export: 'a:/backups'}}", "backup_file_size"),
        ("{rbd: {}}", "backup_ceph_chunk_size"),
        ("{s3: {}}", "backup_s3_object_size"),
        ("{swift: {}}", "backup_swift_object_size"),
    ],
)
def test_backups_have_small_parts_on_every_store(backup: str, option: str) -> None:
    built = part("block-storage", cluster(f"{{store: drbd, backup: {backup}}}"))
    assert f"{option} = {16 << 20}\n" in configuration(built)


@pytest.mark.parametrize(
    ("backup", "what"),
    [
        ("drbd", "or one store"),
        ("{nfs: {}}", "`export`"),
        ("{s3: {backup_s3_store_secret_key: a}}", "DEFAULT"),
    ],
)
def test_a_wrong_store_for_backups(backup: str, what: str) -> None:
    with pytest.raises(ClusterFileError, match=what):
        cluster(f"{{backup: {backup}}}")
