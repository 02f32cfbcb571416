"""Why routers don't age their MAC bindings.

Before OVN 25.03.3, a server's chassis refreshes a binding with an ARP request from the router's own MAC address. The
switches then send the router's packets to that chassis, not to the gateway. OVN's commit c49070e06 corrects that.
"""

import subprocess

import pytest

from quorate.lab import Lab

from .conftest import await_that, make_ready
from .test_evacuation import Guest
from .test_kernel_cloud import _written
from .test_paths import gateway
from .test_rotation import migrate

OPTION = "options:mac_binding_age_threshold"
PINGS = 400


def northbound(cloud, *words):
    return cloud.on("ctl1", "ovn-nbctl", "--no-leader-only", "--bare", *words).split()


def routers(cloud, *conditions):
    return northbound(cloud, "--columns=name", "find", "Logical_Router", *conditions)


def lost_pings(cloud, address):
    command = Lab(cloud.state / "lab").namespace.argv("ping", "-n", "-i0.1", f"-c{PINGS}", address)
    lost = PINGS - subprocess.run(command, capture_output=True, check=False).stdout.count(b"64 bytes from")
    print(f"Measured: {lost} of {PINGS} pings lost")
    return lost


def test_no_router_ages_its_bindings(reference):
    assert routers(reference)
    assert not routers(reference, f"{OPTION}!=0")


@pytest.mark.long
def test_ageing_interrupts_a_floating_ip_until_neutron_resets_it(reference):
    """If no ping is lost with ageing, Debian has the correction, and ageing can become the default."""
    make_ready(reference)
    if (guest := Guest(reference)).host == gateway(reference):
        migrate(reference)
    try:
        for router in routers(reference):
            northbound(reference, "set", "Logical_Router", router, f"{OPTION}=8")
        assert lost_pings(reference, guest.address) > PINGS / 20
    finally:
        reference.quorate("restart", "network", "--yes")
    await_that(lambda: not routers(reference, f"{OPTION}!=0"), "the default on all routers")
    await_that(lambda: _written(reference, guest.address), "the switch has learned the gateway's port again", 60)
    assert not lost_pings(reference, guest.address)
