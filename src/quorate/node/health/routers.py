"""Moves routers away from gateways that can't forward, by their priorities in OVN's northbound database.

Such a gateway gets the lowest priority of each router, and keeps it after the repair. So a flapping link moves a
router once. The gateway stays a standby, and keeps its routers on other provider networks. The database's leader does
this; it needs neither Neutron nor Pacemaker.
"""

import ipaddress
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from quorate.node.health import ovsdb
from quorate.node.health.ovsdb import Row, members, select

SOCKET = "/run/ovn/ovnnb_db.sock"
MOST_ROUTERS = 32
"""For each provider network. Each host sends a broadcast per second for each."""


@dataclass(frozen=True)
class Segment:
    """A flat network or a VLAN on a provider network."""

    network: str
    upstream: list[str]
    """The gateway addresses of its subnets, as `uplinks.Uplink` takes them."""
    gateway_ports: list[Row]
    hosts: set[str]
    """Those with servers directly on it."""


def survey() -> dict[str, Any]:
    """By provider network: the upstream `routers`, those of external networks first, and the `hosts` with servers."""
    routers: dict[str, list[str]] = {}
    hosts: dict[str, list[str]] = {}
    for each in sorted(_segments(), key=lambda each: (not each.gateway_ports, each.upstream)):
        routers[each.network] = [*routers.get(each.network, ()), *each.upstream][:MOST_ROUTERS]
        hosts[each.network] = sorted(each.hosts.union(hosts.get(each.network, ())))
    return {"routers": routers, "hosts": hosts}


def demote(can_forward: Callable[[str, Segment], bool | None]) -> None:
    """Reorders the gateways of all routers in one transaction. The function gets a chassis; None means unknown."""
    segments, changes = [*_segments()], []
    rows = {each["_uuid"]: each for each in _ask(select("Gateway_Chassis", "chassis_name priority"))[0]}
    for segment, port in ((each, port) for each in segments for port in each.gateway_ports):
        own = (rows[each] for each in members(port["gateway_chassis"]) if each in rows)
        before = sorted(own, key=lambda each: -each["priority"])
        able = {each["_uuid"]: can_forward(each["chassis_name"], segment) for each in before}
        after = sorted(before, key=lambda each: able[each["_uuid"]] is False)
        if after != before and any(able.values()):
            print(f"{port['name']}: its first gateway is {after[0]['chassis_name']}", file=sys.stderr)
            for priority, each in enumerate(reversed(after), 1):
                where = [ovsdb.row(each["_uuid"])]
                changes.append(
                    {"op": "update", "table": "Gateway_Chassis", "where": where, "row": {"priority": priority}}
                )
    if changes:
        _ask(*changes)


def _segments() -> Iterator[Segment]:
    localnets, router_ports, routes, leases = _ask(
        select("Logical_Switch_Port", "options tag", ["type", "==", "localnet"]),
        select("Logical_Router_Port", "name networks gateway_chassis"),
        # Not the extra routes of a router: any member can choose their next hops.
        select("Logical_Router_Static_Route", "nexthop", ["external_ids", "includes", _EXTERNAL]),
        select("DHCP_Options", "options"),
    )
    by_name = {each["name"]: each for each in router_ports}
    hops = {ipaddress.ip_address(each["nexthop"]) for each in routes if each["nexthop"].count(".") == 3}
    offered = {each["_uuid"]: each["options"].get("router", "") for each in leases}
    for localnet in localnets:
        ports = _beside(localnet)
        of_routers = [by_name[name] for each in ports if (name := each["options"].get("router-port")) in by_name]
        own = {ipaddress.ip_interface(address) for each in of_routers for address in members(each["networks"])}
        found = {str(hop) for subnet in {each.network for each in own} for hop in hops if hop in subnet}
        found |= {offered.get(lease, "") for each in ports for lease in members(each["dhcpv4_options"])}
        # A router or a server of the cloud answers no probe of its own host.
        found -= {"", *(str(each.ip) for each in own)}
        found -= {word for each in ports for address in members(each["addresses"]) for word in address.split()}
        vlan = "".join(f" in VLAN {tag}" for tag in members(localnet["tag"]))
        servers = (each["options"].get("requested-chassis", "") for each in ports if not each["type"])
        yield Segment(
            localnet["options"].get("network_name", ""),
            sorted(address + vlan for address in found),
            [each for each in of_routers if each["gateway_chassis"]],
            {host for each in servers for host in each.split(",") if host},
        )


_EXTERNAL = ["map", [["neutron:is_ext_gw", "true"]]]


def _beside(port: Row) -> list[Row]:
    """The ports of the same switch."""
    (switches,) = _ask(select("Logical_Switch", "ports", ["ports", "includes", ["uuid", port["_uuid"]]]))
    ids = (each for switch in switches for each in members(switch["ports"]))
    found = _ask(
        *(select("Logical_Switch_Port", "type options addresses dhcpv4_options", ovsdb.row(each)) for each in ids)
    )
    return [each for rows in found for each in rows]


def _ask(*operations: Row) -> list[list[Row]]:
    return ovsdb.transact(SOCKET, "OVN_Northbound", *operations)
