"""Many compute nodes, servers and ports, and the evacuation of one node.

The added nodes run on cmp2, and have no chassis in OVN. So the servers have no ports, and the ports aren't bound.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable
from pathlib import Path

from bench.scale import copies

from quorate.hosts import Hosts
from quorate.openstack_api.client import Cloud, Object
from quorate.site import Site

VERSION = {"OpenStack-API-Version": "compute 2.96"}
PROGRAM, UNIT = "/usr/local/lib/fake_nodes.py", "/etc/systemd/system/nova-compute.service.d/fake.conf"
NAME, FEW, VICTIM = "bench", "few", "cmp1"
ORIGINALS = 30


async def add_nodes(cloud: Cloud, hosts: Hosts, count: int) -> None:
    """Returns when the scheduler can use all of them."""
    for each in await _servers(cloud, "all_tenants=1"):
        await cloud.ask("compute", "DELETE", f"/v2.1/servers/{each['id']}", 204, 404)
    await _until(lambda: _servers(cloud, "all_tenants=1"), 0)
    for name, more in {VICTIM: 0, "cmp2": count}.items():
        host = await hosts.host(name)
        unit = f"[Service]\nExecStart=\nExecStart=/usr/bin/python3 {PROGRAM} {more}\n"
        for path, text in {PROGRAM: Path(__file__).with_name("fake_nodes.py").read_text(), UNIT: unit}.items():
            await host.run("install", "-D", "--mode=644", "/dev/stdin", path, input=text)
        await host.run("systemctl", "daemon-reload")
        await host.run("systemctl", "restart", "nova-compute", timeout=120)
    await _until(lambda: cloud.listed("placement", "/resource_providers", "resource_provider"), count + 2)
    await (await hosts.host("ctl1")).run("runuser", "-u", "nova", "nova-manage", "cell_v2", "discover_hosts")


async def add_ports(cloud: Cloud, hosts: Hosts, count: int) -> None:
    """Ten of them have their own name."""
    network = await cloud.ensure("network", "/v2.0/networks", "network", {"name": NAME}, like=("name",))
    subnet = {"network_id": network["id"], "cidr": "10.99.0.0/16", "ip_version": 4}
    await cloud.ensure("network", "/v2.0/subnets", "subnet", subnet, like=("cidr",))
    await cloud.ask("network", "PUT", f"/v2.0/quotas/{network['project_id']}", 200, json={"quota": {"port": -1}})
    wanted = [{"network_id": network["id"], "name": FEW}] * 10
    await cloud.once("network", "POST", "/v2.0/ports", 201, json={"ports": wanted})
    original, *_ = await cloud.listed("network", f"/v2.0/ports?name={FEW}", "port")
    await copies.ports(hosts, original["id"], NAME, count - 10)


async def add_servers(cloud: Cloud, hosts: Hosts, count: int) -> None:
    """Ten of them have their own name. None is on the node of the evacuation."""
    unlimited = {"quota_class_set": dict.fromkeys(("instances", "cores", "ram"), -1)}
    await cloud.ask("compute", "PUT", "/v2.1/os-quota-class-sets/default", 200, json=unlimited)
    service = f"/v2.1/os-services/{(await _victim(cloud))[0]['id']}"
    await cloud.ask("compute", "PUT", service, 200, json={"status": "disabled"}, headers=VERSION)
    await _create(cloud, ORIGINALS, NAME)
    await copies.servers(hosts, [each["id"] for each in await _servers(cloud, "")], (count - 10) // ORIGINALS - 1)
    await _create(cloud, 10, FEW)
    await cloud.ask("compute", "PUT", service, 200, json={"status": "enabled"}, headers=VERSION)


async def evacuate(cloud: Cloud, site: Site, count: int) -> dict[str, float]:
    """Seconds from the power cut until the first and the last of new servers is active on another node."""

    async def usable() -> list[Object]:
        return [each for each in await _victim(cloud) if (each["status"], each["state"]) == ("enabled", "up")]

    await _until(usable, 1)
    name = f"moving{time.time():.0f}"
    await _create(cloud, count - len(await _servers(cloud, f"host={VICTIM}")), name, host=VICTIM)
    moving = {each["id"] for each in await _servers(cloud, f"host={VICTIM}&status=ACTIVE")}
    assert len(moving) == count
    await asyncio.to_thread(site.lab.power_off, VICTIM)
    cut, seconds = time.monotonic(), {}
    for which, left in {"first": range(count), "last": [0]}.items():
        await _until(lambda: _servers(cloud, f"host={VICTIM}"), *left)
        seconds[which] = round(time.monotonic() - cut, 1)
    assert moving <= {each["id"] for each in await _servers(cloud, "status=ACTIVE")}
    return seconds


async def _create(cloud: Cloud, count: int, name: str, **more: str) -> None:
    image = await cloud.find("image", "/v2/images", "image", name="first")
    flavor = await cloud.find("compute", "/v2.1/flavors", "flavor", name="first")
    assert image and flavor, "`make cloud` creates them"
    wanted = {"name": name, "imageRef": image["id"], "flavorRef": flavor["id"], "networks": "none", "min_count": count}
    await cloud.once("compute", "POST", "/v2.1/servers", 202, json={"server": wanted | more}, headers=VERSION)
    await _until(lambda: _servers(cloud, "status=BUILD&limit=1"), 0)
    assert not await _servers(cloud, "status=ERROR")


async def _servers(cloud: Cloud, query: str) -> list[Object]:
    return await cloud.listed("compute", f"/v2.1/servers?{query}", "server")


async def _victim(cloud: Cloud) -> list[Object]:
    return await cloud.listed("compute", f"/v2.1/os-services?host={VICTIM}", "service", headers=VERSION)


async def _until(listed: Callable[[], Awaitable[list[Object]]], *lengths: int) -> None:
    async with asyncio.timeout(900):
        while len(await listed()) not in lengths:  # noqa: ASYNC110 (it polls another host)
            await asyncio.sleep(1.5)
