"""The shortest path to a running server: one compute node, no volumes, and the stock client."""

import json

import pytest

from quorate.lab import guest

from .conftest import lab

CLOUD = """\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [cmp1]
token: 5s
services:
  database:
  messaging:
  identity: {on: [ctl1, ctl2]}
  image:
  placement: {on: [ctl2, ctl3]}
  compute: {on: [ctl1, ctl3]}
  network: {on: [ctl2, ctl3], processes: 4, provider_networks: {public: {nic: ext0}}}
"""
"""Each API on two nodes only, as their starts take most of the time."""


@pytest.mark.long  # it doesn't fit into the time of CI
def test_a_new_server_answers_at_its_floating_ip(tmp_path_factory: pytest.TempPathFactory) -> None:
    example = tmp_path_factory.mktemp("server") / "example.yaml"
    example.write_text(CLOUD)
    guest.build()  # downloads aren't possible in the lab's network
    for site in lab(example.with_name("lab.yaml"), example):
        site.quorate("apply", timeout=1800)
        assert json.loads(site.run("stock_server")) == {}, "the answer of a server without a volume"
