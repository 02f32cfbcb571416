"""The key `openstack`, and the designs of a cloud on another release and during an upgrade."""

import re
import subprocess
from pathlib import Path

import pytest

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load
from quorate.cluster.releases import EPOXY, GAZPACHO, RELEASES
from quorate.cluster.text.writing import spell
from quorate.design import purge, work_out
from quorate.services.openstack import oslo_options, privileges

from .blueprints import ALL, text

CLOUD = (Path(__file__).parents[3] / "examples/cloud-ceph.yaml").read_text()
PROJECTS = "keystone|glance|placement|nova|neutron|cinder|heat|barbican|octavia"


def cloud(release="2026.1", identity=""):
    services = CLOUD.replace("  identity:\n", f"  identity: {identity}\n  key-manager:\n  load-balancer:\n")
    return load(f"openstack: {release}\npurge_after: 30d\n{services}".encode(), "cloud.yaml")


def files(host):
    return {file.path: text(file) for file in host.files}


@pytest.mark.parametrize("written", ["2026.1", '"2026.1"'])
def test_a_release_needs_no_quotes(written):
    cluster = cloud(written)
    assert cluster.release_of("image") == cluster.release_on("cmp1") == GAZPACHO
    assert spell(cluster)["openstack"] == "2026.1"


def test_without_the_key_a_cloud_has_debians_release():
    assert load(CLOUD.encode(), "").release_of("image") == EPOXY


@pytest.mark.parametrize("written", ["2026.10", "2025.2", "2026", "gazpacho", "", "[2026.1]", "true"])
def test_another_value_is_refused_with_a_valid_one(written):
    with pytest.raises(ClusterFileError, match=r"`2026\.1`") as refused:
        cloud(written)
    assert len(refused.value.findings) == 1


def test_a_cloud_in_an_environment_names_no_code_of_debians_release():
    design = work_out(cloud())
    for host in design.all_hosts.values():
        assert host.releases == (GAZPACHO,)
        for path, content in files(host).items():
            assert not re.search(f"/usr/bin/({PROJECTS})|dist-packages", content), path
            if re.fullmatch(rf"/etc/systemd/system/({PROJECTS})[\w-]*\.service", path) or path == purge.SETTINGS:
                assert GAZPACHO.variables[0] in content, path
    assert {each.release for each in (*design.schemas, *design.keys)} == {GAZPACHO}
    assert all(folder.startswith(GAZPACHO.library) for each in design.schemas for folder in each.revisions)


def test_a_cloud_whose_parts_are_all_held_back_has_the_earlier_design():
    old, new = cloud("2025.1"), cloud()
    held = {"service_releases": ALL, "compute_releases": new.compute_nodes}
    held = new.model_copy(update={key: dict.fromkeys(names, "2025.1") for key, names in held.items()})
    assert work_out(held) == work_out(old)


@pytest.mark.parametrize("service", ALL)
def test_one_upgraded_service_changes_no_resource_and_no_other_service(service):
    cluster = cloud("2025.1")
    old, mixed = work_out(cluster), work_out(cluster.model_copy(update={"service_releases": {service: "2026.1"}}))
    host, before = mixed.hosts["ctl1"], files(old.hosts["ctl1"])
    assert (mixed.resources, mixed.compute_hosts) == (old.resources, old.compute_hosts)
    assert len({(file.path, file.content) for file in host.files}) == len(files(host))
    restarted = {unit for file in host.files if text(file) != before.get(file.path) for unit in file.restarts}
    assert {name for name in ALL if restarted & {*mixed.services[name].units}} == {service}
    assert restarted >= {*mixed.services[service].units}


@pytest.mark.parametrize(("release", "unknown"), [("2025.1", "ban_ec2credential_tokens"), ("2026.1", "watch_log_file")])
def test_own_settings_are_compared_with_the_options_of_the_release(release, unknown):
    own = "{settings: {keystone.conf: {DEFAULT: {watch_log_file: true}, auth: {ban_ec2credential_tokens: true}}}}"
    design = work_out(cloud(release, own))
    assert [each.path[-1] for each in design.problems] == [unknown]
    assert {each.release.name for each in design.hosts["ctl1"].files if each.path.endswith("/keystone.conf")} == {
        release
    }
    assert all("debug" in oslo_options.options(each, RELEASES[release])["DEFAULT"] for each in PROJECTS.split("|"))


@pytest.mark.parametrize(
    ("project", "command"),
    [
        ("cinder", "cinder-rootwrap /etc/cinder/rootwrap.conf *"),
        ("neutron", "neutron-rootwrap-daemon /etc/neutron/rootwrap.conf"),
        ("nova", "privsep-helper *"),
    ],
)
def test_sudo_gets_a_permitted_command_of_the_environment(project, command):
    sudo, _, rules = map(text, privileges.files(GAZPACHO, project))
    script = sudo.replace("/usr/bin/sudo", "echo")
    asked = subprocess.check_output(["sh", "-c", script, "sudo", *command.split()], text=True)
    assert asked.startswith(GAZPACHO.bin)
    assert f"{project} ALL = (root) NOPASSWD: {asked}" in rules
