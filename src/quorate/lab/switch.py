"""Open vSwitch on the lab's machines.

Their kernel has no conntrack zones, and OVN's flows need them. So Open vSwitch forwards the packets itself, in all its
bridges. In this mode a tunnel needs an address on one of them. That is why these machines have a link of their own for
tunnels, in the bridge `br-tunnels`.
"""

from ipaddress import IPv4Interface

BRIDGE = "br-tunnels"
SETTINGS = "etc/systemd/system/quorate-chassis.service.d/lab.conf"
"""Extends the unit with OVN's settings, so that it applies whenever these change."""
DAEMON = "etc/systemd/system/ovs-vswitchd.service.d/lab.conf"
PROGRAM = "usr/lib/quorate-lab/switch"


def files(address: IPv4Interface, nic: str) -> dict[str, tuple[str, int]]:
    """The content and mode of the files, by path. `nic` is the interface for tunnels, `address` that of its bridge."""
    return {
        SETTINGS: (f"[Service]\nExecStartPost=/{PROGRAM}\n", 0o644),
        # Large packets, which this host's kernel doesn't split. It reads this setting only at its start.
        DAEMON: (
            "[Service]\nExecStartPre=/usr/bin/ovs-vsctl --no-wait set Open_vSwitch . "
            "other_config:userspace-tso-enable=true\n",
            0o644,
        ),
        # Open vSwitch changes the flags of a server's interface while libvirt brings it up, and may leave it down.
        "etc/systemd/network/10-servers.network": (SERVERS, 0o644),
        # The kernel gets this port's packets, too. It would answer ARP for the bridge with the port's hardware address,
        # and a peer that learns that one loses its tunnel.
        f"etc/systemd/network/10-{nic}.network.d/switch.conf": ("[Link]\nARP=no\n", 0o644),
        PROGRAM: (PROGRAM_TEXT.format(bridge=BRIDGE, nic=nic, address=address.ip), 0o755),
        f"etc/systemd/network/10-{BRIDGE}.network": (
            f"[Match]\nName={BRIDGE}\n\n[Link]\nActivationPolicy=always-up\n\n"  # as for the interfaces of servers
            f"[Network]\nAddress={address}\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n",
            0o644,
        ),
    }


SERVERS = """\
[Match]
Name=tap*
Kind=tun

[Link]
ActivationPolicy=always-up
RequiredForOnline=no

[Network]
LinkLocalAddressing=no
IPv6AcceptRA=no
"""
PROGRAM_TEXT = """\
#!/bin/sh
# The settings of Open vSwitch for a kernel without conntrack zones.
set -e
ovs-vsctl --no-wait --may-exist add-br {bridge} -- --may-exist add-port {bridge} {nic} -- \\
    set Open_vSwitch . external_ids:ovn-bridge-datapath-type=netdev external_ids:ovn-encap-ip={address}
for bridge in $(ovs-vsctl list-br); do
    ovs-vsctl --no-wait set bridge "$bridge" datapath_type=netdev
done
"""
