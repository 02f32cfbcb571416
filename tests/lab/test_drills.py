"""An OpenStack control plane broken under load.

These are quick drills, which leave out the planned switch-overs and the comparison of the disks. The database's test
runs a thorough one, also in CI.
"""

from typing import Any

import pytest

from .conftest import Site

SERVICES = {"database", "messaging", "identity", "image"}
ADDRESSES = {"database-address", "front-address"}
"""Connected to and asked for by ARP; nothing is written to them."""
STATELESS = ("identity",)
"""Active on every node, so that the loss of one process is no outage: another one answers."""


@pytest.fixture(autouse=True)
def _ready(openstack: Site) -> None:
    openstack.await_ready()


def _drill(site: Site, *words: str) -> Any:
    """A drill that must be kept; what every kept one has in common."""
    report = site.json("drill", *words, "--quick", "--patience", "600")
    assert report["kept"] is True
    assert report["lost"] == 0
    assert {name for name, service in report["services"].items() if service["writes"]} == SERVICES
    assert report["services"].keys() - SERVICES == ADDRESSES
    for service in report["services"].values():
        assert service["clients"]["outcomes"]["acknowledged"] > 3
        assert service["holding"]["ledgers"] or not service["writes"]
    site.await_ready()
    return report


@pytest.mark.long
def test_power_loss_of_the_active_node(openstack: Site) -> None:
    report = _drill(openstack, "power-loss", "--on", "active:database")
    assert list(report["audit"]["fenced"]) == report["nodes"]


@pytest.mark.parametrize(
    ("fault", "service"),
    [
        ("kill", "image"),
        ("freeze", "identity"),
        ("kill", "database"),
        ("kill", "messaging"),
    ],
)
@pytest.mark.long
def test_a_service_that_fails_on_a_node_comes_back_by_itself(openstack: Site, fault: str, service: str) -> None:
    report = _drill(openstack, fault, "--on", f"active:{service}")
    assert not report["audit"]["fenced"]
    if service == "database":  # systemd restarts it, usually before the next monitor
        database = report["services"][service]
        assert database["clients"]["outage"]["gap"]["seconds"] > 0.3, "clients noticed it"
        assert database["after"] == database["before"]
    else:
        assert report["audit"]["failures"], "the cluster noticed it"
    if service in STATELESS:
        assert report["services"][service]["clients"]["outage"]["gap"]["seconds"] < 15


@pytest.mark.long
def test_a_full_stop_of_all_nodes_at_once(openstack: Site) -> None:
    report = _drill(openstack, "power-loss", "--on", "ctl3,ctl1,ctl2")
    assert report["nodes"] == ["ctl3", "ctl1", "ctl2"]
