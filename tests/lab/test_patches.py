"""The patches fit Debian's packages on the nodes of the reference cloud."""

import json

import pytest

from quorate.cluster.loading import load
from quorate.drill.server.first import HOST
from quorate.node import shipping
from quorate.steps.host.patch_targets import patch_targets

from .conftest import Site, make_ready
from .test_ceph_cloud import first
from .test_day_two import offer

CHECK = "import io, sys; _, text, request = sys.argv; sys.stdin = io.StringIO(request); exec(text)"


def test_each_target_is_as_declared(reference: Site) -> None:
    cluster = load(reference.file.read_bytes(), "")
    wrong = ("patches/safety/wrong", "nova.rpc", "deleted")  # shows that the check finds the packages
    request = json.dumps({"root": "/", "declared": [*patch_targets(), wrong]})
    for name in (next(iter(cluster.nodes)), next(iter(cluster.compute_nodes))):
        answer = reference.on(name, "python3", "-ISWignore", "-c", CHECK, shipping.program("patches/checking"), request)
        expected = "Quorate's patch safety/wrong needs nova.rpc.deleted, but that doesn't exist."
        assert json.loads(answer) == {"errors": [expected], "warnings": []}, name


@pytest.mark.long
def test_an_update_without_the_target_of_a_patch_is_refused_before_the_drain(reference: Site) -> None:
    if reference.release.environment:
        pytest.skip("its services don't use Debian's packages")
    make_ready(reference)
    host, file = first(reference)[HOST], "/usr/lib/python3/dist-packages/nova/image/glance.py"
    reference.on(host, "sed", "--in-place=.saved", "s/def _add_location/def _renamed/", file)
    try:
        offer(reference, host, "python3-nova")
    finally:
        reference.on(host, "mv", f"{file}.saved", file)
    try:
        refused = reference.quorate("upgrade", "--yes", "--no-backup", f"--host={host}", status=1)
    finally:
        offer(reference, host)
    assert "snapshot_locations needs nova.image.glance" in refused.stderr
    reference.on(host, "test", "!", "-e", "/usr/share/python3-nova.updated")
    assert first(reference)[HOST] == host
    reference.quorate("status")
