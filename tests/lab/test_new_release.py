"""A new reference cloud on 2026.1. For all tests of the reference cloud, set QUORATE_TEST_RELEASE=2026.1."""

import pytest

from quorate.cluster.releases import EPOXY, GAZPACHO

from . import test_accounts, test_ceph_cloud
from .conftest import REFERENCE, Site, assert_quick_without_changes

pytestmark = pytest.mark.long
PROCESSES = 'grep -ls "$0/greenlet/" /proc/[0-9]*/maps; true'
"""Prints those with a compiled library of a release. All of OpenStack's programs load that one."""


@pytest.fixture
def cloud(shared) -> Site:
    text = f"openstack: {GAZPACHO.name}\n{REFERENCE}"
    return shared("newest", text, lambda site: site.quorate("demo", timeout=3000))


def test_its_first_server_writes_and_migrates(cloud: Site) -> None:
    test_ceph_cloud.test_a_server_loses_no_write_in_a_live_migration(cloud)
    assert_quick_without_changes(cloud)


def test_no_process_runs_debians_release(cloud: Site) -> None:
    for host in ("ctl1", "ctl2", "ctl3", "cmp1", "cmp2"):
        assert cloud.on(host, "sh", "-c", PROCESSES, "site-packages"), host
        assert not cloud.on(host, "sh", "-c", PROCESSES, EPOXY.library), host


def test_accounts_have_the_same_limits(cloud: Site) -> None:
    test_accounts.test_the_accounts_of_a_compute_node_do_only_its_work(cloud)
    test_accounts.test_the_token_of_an_evacuation_does_not_administer_identity(cloud)
    test_accounts.test_an_application_credential_reaches_no_other_credential(cloud)
    test_accounts.test_the_repeated_policy_rules_are_the_installed_defaults(cloud)
