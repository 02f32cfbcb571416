"""The files that differ between machines: host name, network configuration, host key and authorized keys.

They form a tar file, which is unpacked at every start, before systemd starts. A kernel has it as a third disk.
"""

import io
import resource
import tarfile
from collections.abc import Iterator, Mapping, Sequence
from ipaddress import IPv4Address, IPv4Interface, IPv4Network
from pathlib import Path

from quorate.lab import names, switch
from quorate.lab.command import run
from quorate.lab.spec import LAB_NETWORK, TUNNELS, TUNNELS_NETWORK, LabSpec, LinkSpec, NetworkSpec, Nodes

HAPROXY_FILES = 65536
"""Open files that are enough for the HAProxy of a whole cloud."""


def links_of(spec: LabSpec, name: str) -> tuple[LinkSpec, ...]:
    """All links of a machine: to the lab's own network, to the site's networks, to the BMCs, and for tunnels."""
    to_lab = _link("lab", "lab", spec.lab_address(name), LAB_NETWORK)
    # BMCs have addresses in the lower half of their network, so machines get theirs in the upper half.
    network = spec.bmc_network.client.network
    to_bmcs = _link(spec.bmc_network.name, "bmc", network[128 + spec.index(name)], network)
    links = (to_lab, *spec.machine(name).links, to_bmcs)
    return (*links, LinkSpec(network=TUNNELS, nic="tunnels", address=None)) if spec.machine(name).has_switch else links


def mac(spec: LabSpec, name: str, link: int) -> str:
    """The hardware address of a machine's link, from the locally administered range."""
    return f"02:51:00:00:{spec.index(name):02x}:{link:02x}"


def write(spec: LabSpec, name: str, folder: Path, public_key: str) -> str:
    """Writes `seed.tar` into the machine's folder, with a new host key if it has none. Returns the public host key."""
    host_key = folder / "ssh_host_ed25519_key"
    if not host_key.exists():
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", name, "-f", host_key)
    public_host_key = host_key.with_suffix(".pub").read_text()
    files: dict[str, tuple[str, int]] = {
        "etc/hostname": (f"{name}\n", 0o644),
        "etc/hosts": (names.table(name, spec.names), 0o644),
        "etc/ssh/ssh_host_ed25519_key": (host_key.read_text(), 0o600),
        "etc/ssh/ssh_host_ed25519_key.pub": (public_host_key, 0o644),
        "root/.ssh/authorized_keys": (public_key, 0o600),
        # Otherwise each login waits for a new `systemd --user`: on a busy lab for longer than SSH's keepalive.
        **{f"var/lib/systemd/linger/{user}": ("", 0o644) for user in ("root", spec.user) if user},
    }
    if spec.machine(name).has_switch:
        tunnels = IPv4Interface((TUNNELS_NETWORK[11 + spec.index(name)], TUNNELS_NETWORK.prefixlen))
        files |= switch.files(tunnels, "tunnels")
    for number, link in enumerate(links_of(spec, name)):
        addresses = [link.address] if link.address else []
        files |= network_files(link.nic, mac(spec, name, number), addresses, spec.network(link.network))
    if spec.user:
        files |= _user(spec.user, public_key)
    if spec.nodes is Nodes.CONTAINERS:
        files |= _within_limits()
    pack(folder / "seed.tar", files)
    return public_host_key.strip()


def network_files(
    nic: str, hardware: str, addresses: Sequence[IPv4Interface], network: NetworkSpec | None = None
) -> dict[str, tuple[str, int]]:
    """The name and the addresses of the interface with this hardware address."""
    match = f"[Match]\nMACAddress={hardware}\n\n"
    lines = "".join(f"Address={address}\n" for address in addresses)
    more = "".join(_of_network(network, addresses[0])) if network and addresses else ""
    return {
        f"etc/systemd/network/10-{nic}.link": (f"{match}[Link]\nName={nic}\n", 0o644),
        f"etc/systemd/network/10-{nic}.network": (
            f"{match}[Network]\n{lines}LinkLocalAddressing=no\nIPv6AcceptRA=no\n{more}",
            0o644,
        ),
    }


def _of_network(network: NetworkSpec, own: IPv4Interface) -> Iterator[str]:
    """The sections for the MTU, and for the routes to other subnets."""
    if network.mtu:
        yield f"\n[Link]\nMTUBytes={network.mtu}\n"
    routers = {each.network: each.ip for each in (network.client, *network.subnets)}
    for other in sorted(routers.keys() - {own.network}) if network.subnets else ():
        yield f"\n[Route]\nDestination={other}\nGateway={routers[own.network]}\n"


def _user(name: str, public_key: str) -> dict[str, tuple[str, int]]:
    """A user with the operator's key, and sudo without a password."""
    create = f"-/usr/sbin/useradd --create-home --badname {name}"
    return {
        "etc/systemd/system/ssh.service.d/lab.conf": (f"[Service]\nExecStartPre={create}\n", 0o644),
        "etc/ssh/sshd_config.d/lab.conf": (f"Match User {name}\nAuthorizedKeysFile /etc/ssh/operator.pub\n", 0o644),
        "etc/ssh/operator.pub": (public_key, 0o644),
        "etc/sudoers.d/lab": (f'"{name}" ALL=(ALL) NOPASSWD: ALL\n', 0o440),
    }


def _within_limits() -> dict[str, tuple[str, int]]:
    """A container can't raise this host's limit of open files. HAProxy wouldn't start with more connections."""
    _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
    if files >= HAPROXY_FILES:
        return {}
    options = f'Environment="EXTRAOPTS=-S /run/haproxy-master.sock -n {files // 3}"'
    return {"etc/systemd/system/haproxy.service.d/lab.conf": (f"[Service]\n{options}\n", 0o644)}


def pack(archive: Path, files: Mapping[str, tuple[str, int]]) -> None:
    """Writes a seed. `files` has the content and mode by path."""
    archive.touch(mode=0o600)
    with tarfile.open(archive, "w") as tar:
        for path, (text, mode) in files.items():
            entry = tarfile.TarInfo(path)
            entry.size, entry.mode = len(text.encode()), mode
            tar.addfile(entry, io.BytesIO(text.encode()))


def _link(network: str, nic: str, address: IPv4Address, cidr: IPv4Network) -> LinkSpec:
    return LinkSpec(network=network, nic=nic, address=IPv4Interface((address, cidr.prefixlen)))
