"""Random faults during work on the database lose no write, and the cluster recovers without an operator."""

import json
from pathlib import Path

import pytest

from .conftest import lab

LIMIT = 3 * 3600
pytestmark = [pytest.mark.long, pytest.mark.timeout(LIMIT)]


@pytest.mark.parametrize(
    ("replication", "nodes", "count", "seed"),
    [("drbd", "kernels", 10, 39), ("galera", "kernels", 10, 40), ("galera", "containers", 50, 39)],
)
def test_a_series_loses_nothing(tmp_path: Path, replication: str, nodes: str, count: int, seed: int) -> None:
    database = json.dumps({"replicated_by": replication, "backup": {"to": str(tmp_path / "backups")}})
    example = tmp_path / "example.yaml"
    example.write_text(f"cluster: overlaps\nnodes: [ctl1, ctl2, ctl3]\nservices:\n  database: {database}\n")
    for site in lab(tmp_path / "overlaps.yaml", example, "--nodes", nodes, "--boot-delay=5"):
        site.quorate("apply")
        series = (f"--count={count}", f"--seed={seed}", "--for=3h", "--keep-going")
        site.quorate("drill", "--random", "--during=any", *series, timeout=LIMIT)
        reports = [json.loads(each.read_text()) for each in site.state.glob("drills/*/*/report.json")]
        assert [(each["result"], each["lost"]) for each in reports] == [("kept", 0)] * count
