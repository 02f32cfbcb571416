"""The twin of a site with Redfish, IPMI and outlets: a wrong password, and both fencing levels."""

from collections.abc import Iterator

import pytest

from quorate.cluster.twin import twin
from quorate.lab import Lab

from .conftest import Site, await_that, lab

SITE = b"""\
cluster: fencing
token: 3s
nodes:
  ctl1: {bmc: {redfish: ctl1-bmc.example.org}}
  ctl2:
    bmc:
      redfish: ctl2-bmc.example.org
      outlets:
        a: {agent: fence_apc_snmp, options: {ip: pdu-a.example.org, plug: 2}, wait: 0s}
        b: {agent: fence_apc_snmp, options: {ip: pdu-b.example.org, plug: 2}, wait: 0s}
  ctl3: {bmc: {ipmi: ctl3-bmc.example.org, port: 6230, privilege: operator, timeout: 10s}}
services:
  database: {replicated_by: galera}
"""


@pytest.fixture(scope="module")
def fenced(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    example = tmp_path_factory.mktemp("fencing") / "example.yaml"
    example.write_text(twin(SITE, "site.yaml").text)
    yield from lab(example.with_name("fencing.yaml"), example, "--nodes", "containers")


def test_wrong_passwords_are_refused_before_the_cluster_starts(fenced: Site) -> None:
    right = {file: file.read_bytes() for file in (fenced.state / "secrets").glob("bmc-ctl[13]")}
    try:
        for file in right:
            file.write_text("mistaken")
        error = " ".join(fenced.quorate("apply", status=1).stderr.split())
    finally:
        for file, password in right.items():
            file.write_bytes(password)
    assert error.count("rejects the log-in") == 2
    assert "secrets/bmc-ctl1" in error and "secrets/bmc-ctl3" in error and "mistaken" not in error
    assert fenced.on("ctl2", "systemctl", "is-active", "pacemaker", check=False).strip() == "inactive"


def test_a_power_cut_is_fenced_by_redfish(fenced: Site) -> None:
    fenced.quorate("apply")
    assert fenced.json("plan") == []
    fenced.quorate("drill", "power-loss", "--on", "ctl1")
    assert actions(fenced, "ctl1") == ["on"], "it was off already"


def test_outlets_fence_a_node_that_has_lost_its_power_with_its_bmc(fenced: Site) -> None:
    assert "fence-ctl2.b on " in fenced.await_ready(60)["fencing"]["ctl2"]
    machines = Lab(fenced.state / "lab")
    machines.break_bmc("ctl2", "dead")
    machines.power_off("ctl2")
    history = ("stonith_admin", "--history", "ctl2", "--output-as=xml")
    await_that(lambda: 'status="success"' in fenced.on("ctl3", *history, check=False), "the fencing of ctl2", 120)
    assert actions(fenced, "ctl2") == ["off", "on"]


def actions(site: Site, node: str) -> list[str]:
    return [request["action"] for request in Lab(site.state / "lab").bmc_log(node)]
