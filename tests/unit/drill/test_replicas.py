"""A planned switch-over leaves no constraint behind, even if it fails."""

import asyncio
from typing import Any

import pytest

from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.operations import switching


class Nodes(Hosts):
    """The new node is lost while it gets the command."""

    def __init__(self) -> None:
        super().__init__([])
        self.asked: list[str] = []

    async def host(self, name: str) -> Any:
        if name == "ctl2" and self.asked:
            raise HostError("no answer", where=name)
        return Node(name, self.asked)


class Node:
    """One node."""

    def __init__(self, name: str, asked: list[str]) -> None:
        self._name, self._asked = name, asked

    async def run(self, *argv: str) -> None:
        self._asked.append(f"{self._name} {argv[3]}")
        if self._name == "ctl2":
            raise HostError("the connection was lost", where=self._name)


def test_any_node_can_remove_the_constraint(cluster: Cluster) -> None:
    nodes = Nodes()
    with pytest.raises(HostError, match="the connection was lost"):
        asyncio.run(switching.switch_over(nodes, work_out(cluster), "database", "ctl2"))
    assert nodes.asked == ["ctl2 --move", "ctl1 --clear"]
