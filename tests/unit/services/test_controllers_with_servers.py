"""Hosts that are listed under both `nodes` and `compute-nodes`."""

import json

import pytest

from quorate.cluster.loading import load
from quorate.cluster.text.writing import write
from quorate.cluster.twins.twin import twin
from quorate.design import evacuation, work_out
from quorate.services import compute
from quorate.services.compute import hypervisor
from quorate.steps.removal import leftovers

from .blueprints import text
from .test_hypervisor import FILE, ini

MIXED = FILE.replace("[cmp1, cmp2]", "{'ctl[1-2]': {group: small}, cmp1: }") % "{evacuate: true}"
MIXED += "compute-groups: {small: {availability_zone: a, settings: {nova.conf: {DEFAULT: {debug: true}}}}}\n"
CLUSTER = load(MIXED.encode(), "cloud.yaml")


def files(cluster, host="ctl1"):
    return {file.path: text(file) for file in work_out(cluster).all_hosts[host].files}


def test_it_is_one_host_and_takes_no_default_address():
    assert CLUSTER.compute_nodes["ctl1"].links == CLUSTER.nodes["ctl1"].links
    assert str(CLUSTER.ssh_address("cmp1")) == "10.20.0.101"
    assert load(write(CLUSTER, {}).encode(), "shown.yaml") == CLUSTER
    assert [*load(twin(MIXED.encode(), "site.yaml").text.encode(), "").compute_nodes] == ["ctl1", "ctl2", "cmp1"]


@pytest.mark.parametrize("store", ["drbd", "ceph, backup: ceph", "{nfs: {export: 'a:/b'}}", "drbd, backup: ceph"])
def test_its_two_roles_agree_on_each_file_and_unit(store):
    written = MIXED.replace("block-storage: ", f"block-storage: {{store: {store}}}")
    design = work_out(load(f"{written}ceph: {{monitors: [10.20.0.201]}}\n".encode(), "cloud.yaml"))
    host = design.all_hosts["ctl1"]
    versions = {(each.path, each.content, each.mode, each.owner, each.group) for each in host.files}
    assert len(versions) == len({each.path for each in host.files})
    assert len(host.units) == len({each.name for each in host.units})
    assert hypervisor.COMPUTE not in {each.name for each in design.hosts["ctl1"].units}, "it needs a ready cluster"
    assert hypervisor.CONTROLLER_CONFIG in leftovers.steps(design, str.encode)[1].wanted


@pytest.mark.parametrize(("size", "reserved"), [(1, "6144"), (4, "24576")])
def test_nova_compute_has_its_own_settings_and_leaves_memory(size, reserved):
    found = files(CLUSTER.model_copy(update={"size": size}))
    own, of_apis = ini(found[hypervisor.CONTROLLER_CONFIG]), ini(found[compute.CONFIG])
    assert own["DEFAULT"]["reserved_host_memory_mb"] == reserved
    assert ("debug" in own["DEFAULT"], "database" in own) == (True, False)
    assert ("debug" in of_apis["DEFAULT"], "database" in of_apis) == (False, True)


def test_only_pacemaker_uses_its_bmc():
    devices = json.loads(files(CLUSTER)[evacuation.SETTINGS])["devices"]
    assert {name: len(each) for name, each in devices.items()} == {"ctl1": 0, "ctl2": 0, "cmp1": 1}
