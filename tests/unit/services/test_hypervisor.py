"""The programs of compute nodes."""

import configparser
import re
import shlex
import subprocess
from dataclasses import replace
from importlib import import_module
from pathlib import Path

import pytest

from quorate.cluster.chassis import chassis_id
from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import secret_names, work_out
from quorate.services import compute
from quorate.services.compute import hypervisor

from .blueprints import text

FILE = """\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [cmp1, cmp2]
services:
  {database: , messaging: , identity: , image: , placement: , compute: %s, network: , block-storage: }
"""


WITHOUT = load((FILE % "").replace(", cmp2", "").encode(), "cloud.yaml")


def cluster(settings: str = "") -> Cluster:
    return load((FILE % settings).encode(), "cloud.yaml")


def files(host: str = "cmp1", settings: str = "") -> dict[str, str]:
    return {file.path: text(file) for file in work_out(cluster(settings)).compute_hosts[host].files}


def ini(content: str) -> configparser.RawConfigParser:
    parser = configparser.RawConfigParser(strict=True)
    parser.read_string(content.replace("policy_dirs = policy.d\n", ""))  # it may be repeated
    return parser


def command(unit: str) -> str:
    """The command of a unit, in one line."""
    (found,) = re.findall(r"^ExecStart=(.*)$", unit.replace("\\\n", " "), re.MULTILINE)
    return str(found)


def test_a_second_node_changes_only_the_firewall_and_the_monitor_of_controllers(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(import_module("quorate.design.health"), "_of_controllers", lambda *_: {})
    monkeypatch.setattr(import_module("quorate.design.firewall"), "_allowed", lambda _listener, _cluster: ())
    monkeypatch.setattr(import_module("quorate.services.front.limits"), "_own", lambda _cluster: "")
    with_them, without = work_out(cluster()), work_out(WITHOUT)
    assert list(with_them.compute_hosts) == ["cmp1", "cmp2"]
    assert replace(with_them, compute_hosts={}) == replace(without, compute_hosts={})
    new = [f"chassis-{chassis_id('cmp2', 'cloud')}", "libvirt-hypervisor-cmp2", "qemu-hypervisor-cmp2"]
    added = {name.removeprefix("other-") for name in {*secret_names(cluster())} ^ {*secret_names(WITHOUT)}}
    assert added == {f"internal-{name}" for name in (*new, "health-key@cmp2")}


def test_only_root_and_its_program_can_read_a_secret() -> None:
    for file in work_out(cluster()).compute_hosts["cmp1"].files:
        if "<" in re.sub(r"<[^>]+(-ca|-revoked|\.pub)>", "", text(file)):
            group = "libvirt-qemu" if file.path.startswith("/etc/pki/") else "nova"
            assert (file.mode, file.owner, file.group) in ((0o600, "root", "root"), (0o640, "root", group)), file.path


def test_nova_compute_gets_no_database() -> None:
    conf = ini(files()[compute.CONFIG])
    assert not [section for section in conf.sections() if conf.has_option(section, "connection")]
    assert "metadata_proxy_shared_secret" not in files()[compute.CONFIG]
    assert conf.get("DEFAULT", "my_ip") == "10.20.0.101"
    assert conf.get("DEFAULT", "transport_url").count("@") == 3
    for section in ("placement", "neutron", "cinder", "service_user"):
        assert conf.get(section, "username") == "nova-compute"


def test_own_settings_of_compute_apply_to_compute_nodes() -> None:
    conf = ini(
        files(settings="{settings: {nova.conf: {DEFAULT: {cpu_allocation_ratio: 4}, libvirt: {cpu_mode: none}}}}")[
            compute.CONFIG
        ]
    )
    assert conf.get("DEFAULT", "cpu_allocation_ratio") == "4"
    assert conf.get("libvirt", "cpu_mode") == "none"


@pytest.mark.parametrize(("has_kvm", "expected"), [(True, "kvm"), (False, "qemu")])
def test_servers_are_emulated_on_a_host_without_kvm(tmp_path: Path, has_kvm: bool, expected: str) -> None:
    if has_kvm:
        (tmp_path / "kvm").touch()
    start = command(files()[f"/etc/systemd/system/{hypervisor.COMPUTE}"]).replace("/dev/kvm", str(tmp_path / "kvm"))
    start = start.replace(f"{hypervisor.PROGRAM} --config-file {compute.CONFIG}", "echo ${OS_LIBVIRT__VIRT_TYPE:-kvm}")
    assert subprocess.run(shlex.split(start), capture_output=True, text=True).stdout.strip() == expected


def test_the_metadata_agent_signs_with_the_secret_that_nova_knows() -> None:
    agent = ini(files()[hypervisor.METADATA_CONFIG])
    (conf,) = (text(file) for file in work_out(cluster()).hosts["ctl1"].files if file.path == compute.CONFIG)
    assert agent.get("DEFAULT", "metadata_proxy_shared_secret") == ini(conf).get(
        "neutron", "metadata_proxy_shared_secret"
    )
    assert agent.get("DEFAULT", "nova_metadata_host") == "10.20.0.21"
    assert agent.get("ovn", "ovn_sb_connection").count("ssl:") == 3
    assert not [name for name in agent.options("ovn") if name.startswith("ovn_nb_")]


def test_each_compute_node_has_a_name_of_its_own_for_targets() -> None:
    names = {files(host)["/etc/iscsi/initiatorname.iscsi"] for host in ("cmp1", "cmp2")}
    assert len(names) == 2
    assert all(name.startswith("InitiatorName=iqn.") for name in names)


def test_writes_to_volumes_wait_for_a_failover_without_a_limit() -> None:
    assert "\nnode.session.timeo.replacement_timeout = -1\n" in files()["/etc/iscsi/iscsid.conf"]


def test_cinder_and_nova_mount_an_export_with_the_same_options() -> None:
    store = "block-storage: {store: {nfs: {export: 'nas:/a', mount_options: hard}}}"
    design = work_out(load((FILE % "").replace("block-storage: ", store).encode(), "cloud.yaml"))
    found = {file.path: file for host in ("ctl1", "cmp1") for file in design.all_hosts[host].files}
    cinder, nova = ini(text(found["/etc/cinder/cinder.conf"]))["main"], ini(text(found[compute.CONFIG]))["libvirt"]
    assert cinder["nfs_mount_options"] == nova["nfs_mount_options"] == "hard"
    assert "nas_mount_options" not in cinder, "it makes the mount command invalid"


@pytest.mark.parametrize(("model", "skips"), [("", True), ("Cascadelake-Server", True), ("host-passthrough", False)])
def test_nova_compares_processors_only_where_libvirt_has_no_model(model: str, skips: bool) -> None:
    written = (FILE % "").replace("[cmp1, cmp2]", f"{{cmp1: {{{model and 'cpu_model: ' + model}}}}}")
    found = hypervisor.settings("cmp1", load(written.encode(), "cloud.yaml"))
    assert ("skip_cpu_compare_on_dest" in found["workarounds"]) is skips


def test_a_tpm_is_offered_only_with_a_place_for_its_key() -> None:
    assert "swtpm_enabled" not in hypervisor.settings("cmp1", cluster())["libvirt"]
    assert hypervisor.settings("cmp1", cluster(", key-manager: "))["libvirt"]["swtpm_enabled"] == "true"


def test_no_change_restarts_the_unit_that_stops_all_servers() -> None:
    host, unit = work_out(cluster()).compute_hosts["cmp1"], "libvirt-guests.service"
    assert unit not in {each.name for each in host.units}
    assert not host.files_of(unit)
    for relation in ("Wants", "After"):
        assert re.search(f"^{relation}=.*{unit}", files()["/etc/systemd/system/nova-compute.service"], re.MULTILINE)
