"""The cluster file for discovered hosts, with unmet requirements as comments. Pure.

Text from a host becomes a value only if it is a plain word. In comments, all but printable ASCII is replaced.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count

from quorate.cluster.checking.checks import CERTIFICATES, LONGEST_FQDN
from quorate.cluster.filling.defaults import NETWORKS
from quorate.cluster.keys.values import is_dns_name
from quorate.cluster.loading import load
from quorate.cluster.model import Use
from quorate.cluster.text.document import scalar
from quorate.converge import obstacles
from quorate.design import work_out
from quorate.discovery import networks
from quorate.discovery.reading import LABELLED, Link, Machine
from quorate.hosts import Endpoint
from quorate.steps.obstacle import Obstacle
from quorate.steps.storage import devices, volumes

NIC = re.compile(r"\w[\w.-]{0,14}", re.ASCII)
SERVICES = ("messaging", "identity", "image")
FOR_SERVERS = ("placement", "compute", "network")
LARGEST_MTU = 9216
MOST_NAMES = 8
"""Of hosts in one comment."""


class Proposal:
    """A cluster of these machines. The first `controllers` of them are its controllers."""

    def __init__(self, cluster: str, machines: Sequence[Machine], controllers: int) -> None:
        self._cluster = cluster
        self._machines = _named(machines, controllers)
        self._controllers = list(self._machines)[:controllers]
        self._networks = networks.choose(self._machines, self._controllers)
        self._user = Counter(each.user for each in machines).most_common(1)[0][0]
        # The volumes don't depend on networks, which may be missing.
        nodes = ", ".join(map(_word, self._controllers))
        outline = f"cluster: {_word(cluster)}\nnodes: [{nodes}]\nservices: {{database: , identity: , image: }}"
        self._volumes = work_out(load(outline.encode(), cluster)).volumes

    def unmet(self) -> Iterator[Obstacle]:
        """What an operator must do before `apply`."""
        if len(self._networks) < len(NETWORKS):
            what = f"they share {'only one' if self._networks else 'no'} IPv4 network, but Corosync needs two"
            yield Obstacle("controllers", what, "Give each an address on two networks, then discover them again.")
        for name, machine in self._machines.items():
            yield from obstacles.of_system(machine.state, obstacles.SPACE)
            yield from networks.obstacles(self._networks, name)
            yield from volumes.host_obstacles(self._cluster, self._volumes, machine.state)
            if name in self._controllers and not self._has_bmc(name):
                what = "ipmitool is missing there, or shows no BMC with an address of its own"
                yield Obstacle(name, what, "Write `bmc` for every controller. Fencing needs it.")

    def text(self) -> str:
        """The file."""
        compute_nodes = list(self._machines)[len(self._controllers) :]
        management = self._networks.get("management")
        free = networks.free_addresses(management.cidr, self._machines.values()) if management else iter(())
        database, front = (f"vip: {next(free, 'ADDRESS')}  # check that this address is free" for _ in range(2))
        lines = [
            "# A proposal of `quorate discover`. Review it, then run `quorate check` and `quorate plan`.",
            *(f"# UNMET {each.host}: {each.what}. {each.todo}" for each in self.unmet()),
            *self._logins(),
            f"cluster: {_word(self._cluster)}",
            *([f"ssh_user: {_word(self._user)}"] if self._user != Endpoint.user else []),
            "firewall: strict  # only the cloud's hosts reach the brokers and the compute nodes",
            *self._network_lines(front),
            "nodes:",
            *(line for name in self._controllers for line in self._host(name)),
            *(["compute-nodes:"] if compute_nodes else []),
            *(line for name in compute_nodes for line in self._host(name)),
            "services:  # `quorate show` prints the defaults, such as the sizes of the volumes",
            "  database:",
            f"    {database}",
            *(f"  {name}:" for name in (*SERVICES, *(FOR_SERVERS if compute_nodes else ()))),
        ]
        return "".join(f"{re.sub('[^ -~]', '?', line[:500])}\n" for line in lines)

    def _logins(self) -> list[str]:
        """The settings for hosts whose login differs from what the cluster file says."""
        lines = []
        for name, each in self._machines.items():
            link = self._networks["management"].links.get(name) if self._networks else None
            is_usual = each.endpoint.address in (name, link and str(link.address.ip))
            settings = [
                *([] if is_usual else [f"HostName {each.endpoint.address}"]),
                *([f"Port {each.endpoint.port}"] if each.endpoint.port != Endpoint.port else []),
                *([f"User {each.user}"] if each.user != self._user else []),
            ]
            lines += [f"#   Host {name}", *(f"#     {setting}" for setting in settings)] if settings else []
        return ["# For the same logins, other commands need this in your SSH configuration:", *lines] if lines else []

    def _network_lines(self, front: str) -> Iterator[str]:
        yield "networks:" if self._networks else "networks: {}"
        for name, network in self._networks.items():
            uses = [use for use in Use if use in NETWORKS[name][1]]
            yield from (f"  {name}:", f"    cidr: {network.cidr}", f"    uses: [{', '.join(uses)}]")
            if Use.API in uses:
                yield f"    {front}"
            if network.mtu != Link.mtu:
                yield f"    mtu: {min(network.mtu, LARGEST_MTU)}"
            if all(link.is_infiniband for link in network.links.values()):
                yield "    link: infiniband"
        for other in networks.shared(self._machines):
            if other not in self._networks.values():
                hosts = [f"{name} {link.address.ip}" for name, link in other.links.items()]
                more = ", ..." if hosts[MOST_NAMES:] else ""
                yield f"  # not used: {other.cidr} ({', '.join(hosts[:MOST_NAMES])}{more})"

    def _host(self, name: str) -> Iterator[str]:
        machine = self._machines[name]
        yield from (f"  {_word(name)}:", "    links:")
        for key, network in self._networks.items():
            if link := network.links.get(name):
                yield f"      {key}: {_link(link)}"
            elif key == "management":  # a default could be the address of another machine
                yield f"      {key}: {{address: ADDRESS}}"
        bmc = f"bmc: {{ipmi: {machine.bmc or 'ADDRESS'}}}"
        if name not in self._controllers:
            yield from [f"    {bmc}"] if self._has_bmc(name) else []
            return
        # A cluster file has the BMCs of all controllers, or none.
        yield f"    {bmc}" if all(map(self._has_bmc, self._controllers)) else f"    # {bmc}"
        for path, device in machine.state.devices.items():
            if device and not any(devices.obstacles(self._cluster, path, 0, machine.state)):
                effect = "the default" if path == LABELLED else "with this line, `apply` overwrites it"
                yield f"    # data: {path}  # {device.bytes / 1024**3:.1f} GiB, {effect}"

    def _has_bmc(self, name: str) -> bool:
        """New BMCs may all have the same address."""
        bmc = self._machines[name].bmc
        return bmc is not None and sum(each.bmc == bmc for each in self._machines.values()) == 1


def _named(machines: Sequence[Machine], controllers: int) -> dict[str, Machine]:
    """By host name; with its domain if all have one. A host gets a new name if its own is invalid or not unique."""
    own = [each.state.hostname.lower() for each in machines]
    if not all(
        "." in name and is_dns_name(name) and len(name) <= LONGEST_FQDN and own.count(name) == 1 for name in own
    ):
        own = [name.partition(".")[0] for name in own]
    named: dict[str, Machine] = {}
    for index, machine in enumerate(machines):
        name = own[index]
        if not is_dns_name(name) or name in CERTIFICATES or own.count(name) > 1:
            numbered = (f"{'ctl' if index < controllers else 'cmp'}{number}" for number in count(1))
            name = next(each for each in numbered if each not in own and each not in named)
        named[name] = replace(machine, state=replace(machine.state, host=name))
    return named


def _link(link: Link) -> str:
    """A single `nic` gets the virtual addresses, so it is never the only member of a bond."""
    nics = link.bonded if len(link.bonded) > 1 else (link.interface,)
    if not all(map(NIC.fullmatch, nics)):
        return f"{{address: {link.address.ip}}}"
    if len(nics) == 1:
        return f"{{address: {link.address.ip}, nic: {_word(link.interface)}}}"
    return f"{{address: {link.address.ip}, nic: [{', '.join(map(_word, nics))}]}}  # {link.interface}"


def _word(word: str) -> str:
    """A plain word in YAML, where some would be numbers or truth values."""
    return word if scalar(word) == word else f'"{word}"'
