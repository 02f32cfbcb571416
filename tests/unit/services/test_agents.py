"""Resource agents as they are installed on a node."""

import subprocess
from pathlib import Path

import pytest
from lxml import etree
from tests import node_package

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.services.blocks.agents import AGENTS
from quorate.services.parts import Primitive

TEXT = b"""
cluster: lab
nodes: [ctl1, ctl2, ctl3]
services: {database: , messaging: , identity: , image: , block-storage: {store: drbd}}
"""
GALERA = b"""
cluster: lab
nodes: [ctl1, ctl2, ctl3]
services: {database: {replicated_by: galera}}
"""


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (TEXT, {"backing-disk", "iscsi-targets", "links", "mariadb", "openstack-api", "rabbitmq"}),
        (GALERA, {"galera-server", "links", "openstack-api"}),
    ],
)
def test_each_agent_in_python_runs(text: bytes, expected: set[str], tmp_path: Path) -> None:
    found = set()
    files = [file for file in work_out(load(text, "lab.yaml")).hosts["ctl1"].files if file.path.startswith(AGENTS)]
    node_package.install(tmp_path, *files)
    for file in files:
        agent = Path(f"{tmp_path}{file.path}")
        if file.mode == 0o755 and "/usr/bin/python3 " in agent.read_text():
            argv = [agent, "meta-data"]
            described = subprocess.run(argv, capture_output=True, check=True, timeout=30).stdout
            assert etree.fromstring(described).get("name") == agent.name
            found.add(agent.name)
    assert found == expected


@pytest.mark.parametrize(
    ("token", "monitor", "stop"), [("1s", 15, 20), ("500ms", 15, 20), ("2s", 30, 40), ("30s", 60, 60)]
)
def test_short_actions_may_take_longer_on_nodes_that_stall(token: str, monitor: int, stop: int) -> None:
    cluster = load(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\ntoken: {token}\nservices: {{database: }}\n".encode(), "a")
    resources = {each.id: each for each in work_out(cluster).resources if isinstance(each, Primitive)}
    timeouts = {each.name: each.timeout for each in resources["database-mariadb"].operations}
    assert timeouts["monitor"] == monitor
    assert {each.name: each.timeout for each in resources["database-address"].operations}["stop"] == stop
