"""The BMCs and outlets of the lab for a cluster file, with their certificate and passwords."""

import secrets
from datetime import UTC, datetime
from ipaddress import IPv4Address, IPv4Network

from quorate.cluster.model import ComputeNode, FenceDevice, Node
from quorate.cluster.twins.twin_bmcs import LAB, lab_outlet
from quorate.credentials.authority import Authority
from quorate.credentials.certificates import Names
from quorate.design.fencing import CA_SECRET, OPTION_SECRET, secret
from quorate.errors import InputError
from quorate.lab import BmcSpec, LabSpec
from quorate.site import Site

FOLDER, CERTIFICATE = "tls-lab", "bmcs"
"""In the state folder. It outlasts a lab, as the copy of its CA among the secrets does."""
OUTLET_SECRET = f"{OPTION_SECRET}{LAB}"


def network(site: Site) -> IPv4Network:
    """The network of all BMCs and outlets. Raises InputError."""
    return IPv4Network((bmc(site, next(iter(site.cluster.nodes.values()))).address, 24), strict=False)


def bmc(site: Site, node: Node | ComputeNode) -> BmcSpec:
    """A node's BMC. Raises InputError if the lab has none of its kind."""
    own = node.bmc
    assert own, "the checks of the cluster file require it"
    if not isinstance(own.address, IPv4Address) or own.options:
        raise _unfit(site, f"the BMC of {node.name}: it has no resolver, and no devices for other agents or options")
    if isinstance(node, ComputeNode) and own.address not in next(network(site).subnets()):
        raise _unfit(site, f"the BMC of {node.name}: it has BMCs only in {next(network(site).subnets())}")
    if own.verify and not own.ca:
        raise _unfit(site, f"the BMC of {node.name}: without `ca: {LAB}`, the nodes wouldn't trust its certificate")
    return BmcSpec(
        address=own.address,
        port=own.port,
        user=own.user,
        password_file=site.secrets.path(secret(node.name)),
        certificate=site.folder / FOLDER / f"{CERTIFICATE}.pem" if own.redfish else None,
    )


def outlets(site: Site, node: Node | ComputeNode) -> tuple[BmcSpec, ...]:
    """A node's outlets. Raises InputError if they aren't those of the lab."""
    own = node.bmc.outlets if node.bmc else {}
    return tuple(_outlet(site, f"outlet {name} of {node.name}", each) for name, each in own.items())


def _outlet(site: Site, name: str, outlet: FenceDevice) -> BmcSpec:
    address, keys = outlet.address, outlet.model_dump(include={"agent", "options"})
    if not isinstance(address, IPv4Address) or address not in network(site) or keys != lab_outlet(address):
        raise _unfit(site, f"{name}: it has only outlets of its own kind")
    return BmcSpec(
        address=address,
        user=outlet.options["username"],
        password_file=site.secrets.path(OUTLET_SECRET),
        certificate=site.folder / FOLDER / f"{CERTIFICATE}.pem",
    )


def _unfit(site: Site, what: str) -> InputError:
    todo = f"Run `quorate lab up --as {site.path}`, which adapts a copy of the file."
    return InputError(f"the lab can't provide {what}", where=str(site.path), todo=todo)


def make_secrets(site: Site, spec: LabSpec) -> None:
    """Creates the certificate, and the missing secrets that an operator writes for a real site. Raises InputError."""
    addresses = [each.address for one in spec.machines for each in (one.bmc, *one.outlets) if each.certificate]
    if not addresses:
        return
    authority = Authority(site.folder / FOLDER, {CERTIFICATE: Names(tuple(addresses))}, datetime.now(UTC))
    authority.settle()
    for name in (name for name in site.secret_names() if not site.secrets.path(name).exists()):
        if name.startswith(CA_SECRET):
            site.secrets.replace(name, authority.ca.read_bytes())
        elif name == OUTLET_SECRET:
            site.secrets.replace(name, secrets.token_hex(16).encode())
