"""What `quorate status` shows of compute nodes; the hosts are replaced."""

import json
from pathlib import Path

import pytest
import typer
from typer.testing import CliRunner

from quorate.cli import status
from quorate.converge.compute_nodes import DOWN, UP
from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.live import State, interpret
from quorate.monitoring import health

SERVICES = "{database: , messaging: , identity: , image: , placement: , compute: , network: }"
FILE = f"cluster: cloud\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: [cmp1, cmp2]\nservices: {SERVICES}\n"


def test_compute_nodes_that_are_not_up_in_nova_are_missing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def read(_hosts: Hosts, design: Design) -> State:
        return interpret({}, design)

    async def unused(*_: object) -> list[object]:
        return []

    async def look(*_: object) -> dict[str, str]:
        return {"cmp1": UP, "cmp2": DOWN}

    monkeypatch.setattr(status, "read_twice", read)
    monkeypatch.setattr(health.aside, "look", unused)
    monkeypatch.setattr(health.compute_nodes, "look", look)
    (tmp_path / "cloud.yaml").write_text(FILE)
    app = typer.Typer()
    status.register(app)
    arguments = ["--file", str(tmp_path / "cloud.yaml")]
    shown = CliRunner().invoke(app, arguments)
    assert shown.exit_code == 1
    assert "compute node cmp2 is down in Nova" in shown.stdout
    assert "compute node cmp1" not in shown.stdout
    answer = json.loads(CliRunner().invoke(app, [*arguments, "--output", "json"]).stdout)
    assert answer["compute_nodes"] == {"cmp1": "up", "cmp2": "down"}
