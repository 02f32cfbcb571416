"""`quorate demo`: what it checks before it starts anything, and what it prints at the end."""

import dataclasses
from pathlib import Path

import pytest
from tests.unit.drill.test_verdict import ADDRESS, DATABASE, GOOD

from quorate.cli.testing import demo
from quorate.drill.server.first import ROW, FirstServer
from quorate.errors import InputError
from quorate.site import Site

EXAMPLE = Path(__file__).parents[3] / "examples/cloud.yaml"


def test_a_cloud_without_a_provider_network_is_refused_before_the_lab_starts(tmp_path: Path) -> None:
    file = tmp_path / "cloud.yaml"
    lines = EXAMPLE.read_text().splitlines(keepends=True)
    file.write_text("".join(line for line in lines if "provider_networks" not in line and "public:" not in line))
    with pytest.raises(InputError, match="no provider network") as refused:
        demo.demo(file)
    assert "provider_networks" in refused.value.todo
    assert not Site.open(file).lab.exists()


def test_the_longest_waits_of_the_users_are_printed() -> None:
    server = FirstServer("1234", "198.19.0.57", "cmp1", has_volume=True)
    written = dataclasses.replace(DATABASE, service="block-storage")
    verdict = dataclasses.replace(GOOD, services={"block-storage": written, ROW: ADDRESS})
    lines = "\n".join(demo._seen_by_users(server, verdict))
    assert "10.1 s for an answer at http://198.19.0.57" in lines
    assert "10.1 s for a write to its volume (acknowledged writes lost: 0)" in lines
