"""Nova in the middle of an upgrade: the controllers and cmp2 have 2026.1, and cmp1 has 2025.1."""

import re

import pytest

from quorate.cluster.loading import load
from quorate.cluster.releases import EPOXY, GAZPACHO
from quorate.design import work_out
from quorate.services import compute
from quorate.services.compute import hypervisor
from quorate.services.messaging import accounts

from .blueprints import text
from .test_hypervisor import FILE

NEW = load(f"openstack: 2026.1\n{FILE % ''}".encode(), "cloud.yaml")
MIXED = NEW.model_copy(update={"compute_releases": {"cmp1": EPOXY.name}})


@pytest.fixture(scope="module")
def files():
    return {name: {each.path: text(each) for each in host.files} for name, host in work_out(MIXED).all_hosts.items()}


def test_each_compute_node_runs_its_own_release(files):
    for host, release in (("cmp1", EPOXY), ("cmp2", GAZPACHO)):
        for program in (hypervisor.PROGRAM, hypervisor.METADATA_PROGRAM):
            assert files[host][program].startswith(f"#!{release.python}\n")
        for unit in (hypervisor.COMPUTE, hypervisor.METADATA):
            assert (f"={GAZPACHO.helpers}:" in files[host][f"/etc/systemd/system/{unit}"]) == (release is GAZPACHO)


def test_new_programs_speak_the_old_version_and_stop_without_a_pause(files):
    for lines in ("[upgrade_levels]\ncompute = 6.4\n", "manager_shutdown_timeout = 0\n"):
        assert {host for host, own in files.items() if lines not in own[compute.CONFIG]} == {"cmp1"}


def test_both_apis_have_the_pipelines_of_their_release(files):
    for unit in ("nova-api", "nova-api-metadata"):
        assert f"={GAZPACHO.etc}/nova/api-paste.ini;" in files["ctl1"][f"/etc/systemd/system/{unit}.service"]


@pytest.mark.parametrize("queue", ["compute.cmp1", "compute-alt", "compute-alt.cmp2", "compute-alt_fanout"])
def test_only_nova_may_read_the_queues_of_compute_nodes(queue):
    readers = {name for name, each in accounts.of(MIXED).items() if re.search(each.permitted, queue)}
    assert readers == {"compute", accounts.HYPERVISOR}
