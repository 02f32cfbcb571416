"""Restores of a backup of 2025.1, for the tests that have just upgraded a cloud to 2026.1."""

from .conftest import Site
from .test_total_loss import openstack

MIGRATED = "These will be migrated from OpenStack 2025.1 to 2026.1: "
OF_RELEASE = """
SELECT * FROM keystone.alembic_version; SELECT * FROM neutron.alembic_version; SELECT * FROM heat.alembic_version;
SELECT MIN(version) FROM nova.services WHERE deleted = 0; SELECT COUNT(*) FROM placement.traits
"""


def last_of_old_release(site: Site) -> str:
    """The upgrade has made one."""
    return [each["name"] for each in site.json("backup", "list") if each.get("openstack") == ["2025.1"]][-1]


def restore_into_newer_keystone(site: Site) -> None:
    openstack(site, "project", "create", "after-the-upgrade")
    shown = site.quorate("restore", last_of_old_release(site), "--database", "keystone", "--yes").stdout
    assert f"{MIGRATED}keystone" in shown
    assert "after-the-upgrade" not in openstack(site, "project", "list")
    assert "migrate keystone" not in site.quorate("plan").stdout


def restore_into_newer_cloud(site: Site) -> None:
    """All databases of the reference cloud. The caller watches its server."""
    upgraded = site.sql("ctl1", OF_RELEASE)
    openstack(site, "network", "create", "after-the-upgrade")
    name = last_of_old_release(site)
    refused = site.quorate("restore", name, "--table", "keystone.revocation_event", "--yes", status=1)
    assert "one by one" in refused.stderr

    done = site.quorate("restore", name, "--yes", timeout=2400)
    assert MIGRATED in done.stdout
    assert "Online data migrations" in done.stderr
    assert site.sql("ctl1", OF_RELEASE) == upgraded
    site.await_ready()
    assert "after-the-upgrade" not in openstack(site, "network", "list")
    assert not site.json("plan")
    create = ("server", "create", "--image=first", "--flavor=first", "--network=first", "--wait")
    assert openstack(site, *create, "-f", "value", "-c", "status", "after-the-restore") == "ACTIVE"
    openstack(site, "server", "delete", "--wait", "after-the-restore")
    site.quorate("backup", "clean", "--yes")
    site.quorate("backup")
    assert site.json("backup", "list")[-1]["openstack"] == ["2026.1"]
