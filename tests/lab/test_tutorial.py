"""docs/first-cloud.md. The fixture `reference` follows "Build it", and `test_evacuation` "Run a drill"."""

import json
import os

from quorate.lab import Lab

from .conftest import Site, make_ready, remove_labs
from .tutorial import Tutorial


def test_a_user_looks_at_the_cloud(reference: Site) -> None:
    make_ready(reference)
    _, status, servers, _, answer, cluster = Tutorial(reference.file).follow("Look at it")
    assert "✓ Healthy" in status
    assert "| first | ACTIVE |" in servers
    assert json.loads(answer)["written"] > 0
    assert "ctl3" in cluster


def test_a_user_breaks_it_and_removes_it(reference: Site) -> None:
    tutorial = Tutorial(reference.file)
    _, broken, servers, _, healed = tutorial.follow("Break it")
    assert "ctl2: it can't be reached" in broken
    assert "| first | ACTIVE |" in servers
    assert "✓ Healthy" in healed
    if not os.environ.get("QUORATE_TEST_CEPH"):
        tutorial.follow("Remove it")
        assert not Lab(reference.state / "lab").exists()
        remove_labs()
