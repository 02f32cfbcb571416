"""The patches fit Debian's packages on the nodes of the reference cloud."""

import json

from quorate.cluster.loading import load
from quorate.node import shipping
from quorate.operations import updates

from .conftest import Site

CHECK = "import io, sys; _, text, request = sys.argv; sys.stdin = io.StringIO(request); exec(text)"


def test_each_target_is_as_declared(reference: Site) -> None:
    cluster = load(reference.file.read_bytes(), "")
    wrong = ("patches/safety/wrong", "nova.rpc", "deleted")  # shows that the check finds the packages
    request = json.dumps({"root": "/", "declared": [*updates.patch_targets(), wrong]})
    for name in (next(iter(cluster.nodes)), next(iter(cluster.compute_nodes))):
        answer = reference.on(name, "python3", "-ISWignore", "-c", CHECK, shipping.program("patches/checking"), request)
        expected = "Quorate's patch safety/wrong needs nova.rpc.deleted, but that doesn't exist."
        assert json.loads(answer) == {"errors": [expected], "warnings": []}, name
