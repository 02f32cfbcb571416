"""The lab's networks: a network namespace with a bridge for each network and a port for each link.

A port is a tap device for a kernel, or one end of a veth pair for a container.

Nothing outside the namespace is changed, so removing it removes all networks.

To cut a link, its port is detached from the bridge. The machine keeps its carrier, unless the port is also set down.
To disconnect a BMC or the clients, their address is removed from the bridge. nftables rules on the bridges drop frames.
"""

import ctypes
import json
import os
import shutil
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from quorate.errors import LabError
from quorate.lab.command import run
from quorate.lab.seed import links_of
from quorate.lab.spec import LAB_NETWORK, TUNNELS, BmcSpec, DropSpec, LabSpec, NetworkSpec, Nodes

_CLONE_NEWNET = 0x40000000  # setns(2)
_origin: list[int] = []
"""An open file of the namespace that this process has left."""


def outside() -> list[str]:
    """The words before a command that needs this machine's own network, such as a download."""
    return ["nsenter", f"--net=/proc/{os.getpid()}/fd/{_origin[0]}"] if _origin else []


class Namespace:
    """A network namespace by name."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.path = Path("/run/netns") / name

    def exists(self) -> bool:
        """Whether the namespace exists."""
        return self.path.exists()

    def enter(self) -> None:
        """Moves this process into the namespace; call it before any thread is started. Raises LabError."""
        if not _origin:
            _origin.append(os.open("/proc/thread-self/ns/net", os.O_RDONLY))
        with self.path.open() as file:
            libc = ctypes.CDLL(None, use_errno=True)
            if libc.setns(file.fileno(), _CLONE_NEWNET):
                raise LabError(f"setns: {os.strerror(ctypes.get_errno())}", where=str(self.path))

    def argv(self, *command: str | Path) -> list[str | Path]:
        """The arguments that run a command in the namespace."""
        return ["nsenter", f"--net={self.path}", *command]

    def up(self, spec: LabSpec) -> None:
        """Creates the namespace, bridges and ports that are missing. Cut links stay cut."""
        if not self.exists():
            run("ip", "netns", "add", self.name)
            self._ip("link", "set", "lo", "up")
        present = self._masters()
        clients = {network.name: network.client for network in spec.all_networks}
        for number, (network, bridge) in enumerate(bridges(spec).items()):
            if bridge not in present:
                # By default a bridge has the address of its lowest port, and another one once that port is detached.
                hardware = ("address", f"02:51:01:00:00:{number:02x}")
                self._ip("link", "add", bridge, *hardware, "type", "bridge", "forward_delay", "0", "stp_state", "0")
                address = clients.get(network, f"{LAB_NETWORK[1]}/{LAB_NETWORK.prefixlen}")
                self._ip("address", "add", str(address), "dev", bridge)
                self._ip("link", "set", bridge, "up")
        for each in spec.networks:
            self._extend(bridges(spec)[each.name], each)
        for machine in spec.machines:
            self.set_bmc_reachable(spec, machine.name, True)
            self.set_outlets_reachable(spec, machine.name, True)
            for number, link in enumerate(links_of(spec, machine.name)):
                if (name := tap(spec, machine.name, number)) not in present:
                    self.add_port(name, bridges(spec)[link.network], is_pair=spec.nodes is Nodes.CONTAINERS)

    def _extend(self, bridge: str, network: NetworkSpec) -> None:
        """Gives a bridge its MTU, and makes it the router between its subnets."""
        if network.mtu:
            self._ip("link", "set", bridge, "mtu", str(network.mtu))
        for address in network.subnets:
            self._set_address(bridge, str(address), True)
            run(*self.argv("tee", f"/proc/sys/net/ipv4/conf/{bridge}/forwarding"), input="1\n")

    def add_port(self, name: str, bridge: str, *, is_pair: bool) -> None:
        """Adds a tap device or a veth pair to a bridge, unless it exists."""
        mtus = {link["ifname"]: link["mtu"] for link in self.links()}
        if name in mtus:
            return
        if is_pair:
            self._ip("link", "add", name, "type", "veth", "peer", "name", inner_end(name))
            for end in (name, inner_end(name)):  # Open vSwitch in user space would forward packets without a checksum
                run(*self.argv("ethtool", "--offload", end, "tx", "off"))
        else:
            self._ip("tuntap", "add", name, "mode", "tap")
        self._ip("link", "set", name, "mtu", str(mtus[bridge]), "master", bridge, "up")

    def connect(self, spec: LabSpec, machine: str, network: str, connected: bool, *, carrier: bool = True) -> None:
        """Connects or cuts a machine's link to a network. Only a container notices a cut without `carrier`."""
        has_tunnels = network == spec.tunnels_on and spec.machine(machine).has_switch
        for each in (network, TUNNELS) if has_tunnels else (network,):
            # On a detached port, this host would still answer ARP for the addresses of its bridges.
            master = ("master", bridges(spec)[each], "arp", "on") if connected else ("nomaster", "arp", "off")
            self._ip(
                "link",
                "set",
                tap(spec, machine, _link_number(spec, machine, each)),
                *master,
                "up" if carrier else "down",
            )

    def set_bmc_reachable(self, spec: LabSpec, machine: str, reachable: bool) -> None:
        """Connects or disconnects a machine's BMC. Its address is on the bridge, so it doesn't need the machine."""
        self._set_reachable(spec, spec.machine(machine).bmc, reachable)

    def set_outlets_reachable(self, spec: LabSpec, machine: str, reachable: bool) -> None:
        """The same for its outlets."""
        for outlet in spec.machine(machine).outlets:
            self._set_reachable(spec, outlet, reachable)

    def _set_reachable(self, spec: LabSpec, switch: BmcSpec, reachable: bool) -> None:
        address = f"{switch.address}/{spec.bmc_network.client.network.prefixlen}"
        self._set_address(bridges(spec)[spec.bmc_network.name], address, reachable)

    def set_clients_connected(self, spec: LabSpec, network: str, connected: bool) -> None:
        """Connects this host, as the place of the clients, to a network, or disconnects it."""
        client = next(each.client for each in spec.all_networks if each.name == network)
        self._set_address(bridges(spec)[network], str(client), connected)

    def drop(self, spec: LabSpec, drops: Sequence[DropSpec]) -> None:
        """Makes the bridges drop these frames and no others, in one transaction (nft(8), `--file`)."""
        if not drops and shutil.which("nft") is None:
            return  # without nft there are no rules to remove
        run(*self.argv("nft", "--file", "-"), input=ruleset(spec, drops))

    def _set_address(self, interface: str, address: str, present: bool) -> None:
        if present:
            self._ip("address", "replace", address, "dev", interface)
        elif address in self._ip("address", "show", "dev", interface).split():
            self._ip("address", "delete", address, "dev", interface)

    def cut_links(self, spec: LabSpec) -> list[tuple[str, str]]:
        """All cut links, as (machine, network)."""
        masters = self._masters()
        return [
            (machine.name, link.network)
            for machine in spec.machines
            for number, link in enumerate(links_of(spec, machine.name))
            if masters.get(tap(spec, machine.name, number), "") == ""
        ]

    def _masters(self) -> dict[str, str]:
        """By network interface in the namespace: its bridge, or an empty string."""
        return {link["ifname"]: link.get("master", "") for link in self.links()}

    def links(self) -> list[dict[str, Any]]:
        """The network interfaces, as ip-link(8) describes them."""
        return list(json.loads(self._ip("-json", "link", "show")))

    def batch(self, commands: Iterable[str]) -> None:
        """Runs several commands of ip(8)."""
        run("ip", "-netns", self.name, "-batch", "-", input="".join(f"{command}\n" for command in commands))

    def _ip(self, *words: str) -> str:
        return run("ip", "-netns", self.name, *words)


def ruleset(spec: LabSpec, drops: Sequence[DropSpec]) -> str:
    """The nftables rules that replace the present ones. Pure.

    Frames between two machines pass the hook `forward`; those from and to this host pass `output` and `input`.
    """
    chains: dict[str, list[str]] = {"forward": [], "input": [], "output": []}
    for drop in drops:
        ends = ""
        if drop.sender:
            ends += f'iifname "{tap(spec, drop.sender, _link_number(spec, drop.sender, drop.network))}" '
        if drop.receiver:
            ends += f'oifname "{tap(spec, drop.receiver, _link_number(spec, drop.receiver, drop.network))}" '
        hooks = ["forward"]
        hooks += ["input"] if not drop.receiver else []
        hooks += ["output"] if not drop.sender else []
        for hook in hooks:
            chains[hook] += [f"{ends}{match}drop" for match in _matches(drop)]
    bodies = "".join(
        f"  chain {name} {{\n    type filter hook {name} priority 0; policy accept;\n"
        + "".join(f"    {rule}\n" for rule in rules)
        + "  }\n"
        for name, rules in chains.items()
    )
    # Deleting a table fails if there is none, so it is declared first.
    return f"table bridge lab\ndelete table bridge lab\ntable bridge lab {{\n{bodies}}}\n"


def _matches(drop: DropSpec) -> Iterator[str]:
    long = f"meta length > {drop.longer_than} " if drop.longer_than else ""
    if not drop.protocol:
        yield long
        return
    ports = ", ".join(map(str, drop.ports))
    for end in ("sport", "dport"):
        yield f"{long}ether type ip ip protocol {drop.protocol} {drop.protocol} {end} {{ {ports} }} "


def bridges(spec: LabSpec) -> dict[str, str]:
    """By network: the name of its bridge. Names of network interfaces have at most 15 characters."""
    names = ["lab", *(network.name for network in spec.all_networks)]
    return {name: f"net{number}" for number, name in enumerate(names)}


def tap(spec: LabSpec, machine: str, link: int) -> str:
    """The name of a link's port."""
    return f"m{spec.index(machine)}l{link}"


def inner_end(port: str) -> str:
    """The name of the other end of a veth pair, while no container has it."""
    return f"{port}c"


def _link_number(spec: LabSpec, machine: str, network: str) -> int:
    for number, link in enumerate(links_of(spec, machine)):
        if link.network == network:
            return number
    raise KeyError(network)
