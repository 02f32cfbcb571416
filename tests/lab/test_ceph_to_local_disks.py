"""Local disks in the reference cloud. That deletes its first server, so this is the last file for that cloud."""

import pytest

from .conftest import Site
from .test_ceph_cloud import changed
from .test_total_loss import openstack


@pytest.mark.long
@pytest.mark.timeout(3600)
def test_local_disks_move_with_their_server(reference: Site) -> None:
    with changed(reference, "compute: {", "compute: {disks: local, "):
        assert "from Ceph, but it has servers: 1" in reference.quorate("apply", status=1).stderr
        openstack(reference, "server", "delete", "--wait", "first")
        reference.quorate("apply")
        only = r"\.LiveMigrationTest\.test_live_block_migration\[|\.MigrationsAdminTest\.test_cold_migration\["
        assert reference.json("verify", "--only", only)["passed"] == 2
    reference.quorate("apply")
