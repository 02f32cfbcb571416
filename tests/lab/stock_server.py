"""Creates a server with the commands of docs/external-networks.md, and connects to it; a program for the lab.

It prints the server's answer. The stock client runs in this process, so that it is loaded only once.
"""

import contextlib
import io
import shlex
import sys
import urllib.request

from openstackclient import shell

from quorate.lab import guest
from tests.waiting import await_that


def openstack(command: str) -> str:
    """Runs a command, and returns what it prints."""
    print(f"$ openstack {command}", file=sys.stderr)
    with contextlib.redirect_stdout(io.StringIO()) as output:
        assert shell.main(shlex.split(command)) == 0
    return output.getvalue().strip()


def image() -> None:
    openstack(f"image create --disk-format raw --file {guest.build().disk} stock")
    openstack(f"flavor create --ram {guest.MEMORY} stock")


def network() -> None:
    if not openstack("network list --external -f value"):
        openstack("network create --external --provider-network-type flat --provider-physical-network public internet")
        openstack("subnet create --network internet --subnet-range 198.19.0.0/24 --no-dhcp internet")
    openstack("network create private")
    openstack("subnet create --network private --subnet-range 10.0.0.0/24 private")
    openstack("router create router")
    openstack("router set --external-gateway internet router")
    openstack("router add subnet router private")
    openstack("security group create web")
    openstack("security group rule create --protocol tcp --dst-port 80 web")


def answer(address: str) -> bytes:
    with contextlib.suppress(OSError):
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}", timeout=5).read()
    return b""


if __name__ == "__main__":
    image()
    network()
    options = "--image stock --flavor stock --network private --security-group web --use-config-drive --wait"
    volume = openstack("volume create --size 1 -f value -c id stock")
    await_that(lambda: openstack("volume show -f value -c status stock") == "available", 300)
    options += f" --block-device uuid={volume},source_type=volume,destination_type=volume"
    openstack(f"server create {options} stock")
    floating = openstack("floating ip create -f value -c floating_ip_address internet")
    openstack(f"server add floating ip stock {floating}")
    await_that(lambda: answer(floating), 600)
    print(answer(floating).decode())
