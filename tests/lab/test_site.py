"""The twin of examples/site.yaml, from bare Debian. Its nodes can't resolve the public name, nor trust its CA."""

import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.cluster.twins.twin import twin
from tests.certificates import hand_in_public

from . import test_ceph_cloud, test_key_manager
from .conftest import EXAMPLES, Site, lab
from .test_small_site import assert_fails_over
from .test_total_loss import openstack

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600)]


@pytest.fixture(scope="module")
def atlas(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """After `quorate demo`; or $QUORATE_TEST_TWIN."""
    if there := os.environ.get("QUORATE_TEST_TWIN"):
        yield Site(Path(there))
        return
    example = tmp_path_factory.mktemp("atlas") / "example.yaml"
    example.write_text(twin((EXAMPLES / "site.yaml").read_bytes(), "site.yaml").text)
    for site in lab(example.with_name("atlas.yaml"), example, "--bare"):
        hand_in_public(site.state / "tls", "cloud.example.org")
        site.quorate("demo", timeout=3400)
        yield site


def test_each_group_has_its_zone(atlas: Site) -> None:
    listed = json.loads(openstack(atlas, "compute", "service", "list", "--service", "nova-compute", "-f", "json"))
    assert {each["Host"]: each["Zone"] for each in listed} == {
        "cmp01.example.org": "north",
        "cmp25.example.org": "south",
    }
    assert atlas.json("plan") == []


def test_a_server_moves_between_routed_subnets(atlas: Site) -> None:
    test_ceph_cloud.test_a_server_loses_no_write_in_a_live_migration(atlas)
    test_ceph_cloud.test_a_server_moves_in_a_cold_migration(atlas)


def test_services_reach_each_other_at_the_internal_name(atlas: Site) -> None:
    test_key_manager.assert_attaches(atlas, test_key_manager.create(atlas))
    assert json.loads(atlas.run("stack"))["status"] == "CREATE_COMPLETE"
    assert json.loads(atlas.run("console"))["screen"].startswith("QEMU (instance-")


def test_tempest_passes_at_the_public_name(atlas: Site) -> None:
    atlas.quorate("verify", timeout=2400)


def test_a_power_cut_is_fenced_through_redfish(atlas: Site) -> None:
    assert_fails_over(atlas, "--probe", "dashboard", "--patience", "900")
