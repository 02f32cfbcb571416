"""docs/first-cloud.md. The fixture `reference` follows "Build it", and `test_evacuation` "Run a drill"."""

import json
import os

import pytest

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


@pytest.mark.long
def test_a_user_repairs_it(reference: Site) -> None:
    """In CI, a controller returns from a power cut in "Build it"."""
    tutorial = Tutorial(reference.file)
    tutorial.follow("Break it")
    assert "✓ Healthy" in tutorial.follow("Repair it")[-1]


def test_a_user_breaks_it_and_removes_it(reference: Site) -> None:
    tutorial = Tutorial(reference.file)
    _, broken, servers = tutorial.follow("Break it")
    assert "ctl2: it can't be reached" in broken
    assert "| first | ACTIVE |" in servers
    if os.environ.get("QUORATE_TEST_CEPH"):
        tutorial.follow("Repair it")
    else:
        tutorial.follow("Remove it")
        assert not Lab(reference.state / "lab").exists()
        remove_labs()
