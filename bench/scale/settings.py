"""Restarts the APIs with other settings. Their units get them as variables, which override the configuration files.

`kolla` has the values of kolla-ansible's branch stable/2025.1 (a7fc0cd6) for two processors: its workers, pools and
caches. TLS, HAProxy, uWSGI and MariaDB stay Quorate's. Both other settings run with the patches of `BEFORE`, which has
the savings of 47d1c271.
"""

import asyncio
import subprocess

from quorate.hosts import Hosts
from quorate.services.openstack import memcached
from quorate.site import Site

BEFORE = "4d8e4844"
APIS = ("identity", "compute", "network")
PATCHES = (*(f"launchers/{each}_api" for each in APIS), "corrections/transactions", "savings/warm_start")
UNITS = {
    "keystone": "identity",
    "placement-api": "placement",
    "neutron-api": "network",
    "nova-api": "compute",
    "cinder-api": "block-storage",
    "nova-conductor": "",
}


def _variables(name: str, site: Site) -> dict[str, object]:
    databases = ("DATABASE", "API_DATABASE", "PLACEMENT_DATABASE")
    recycled = {f"{each}__CONNECTION_RECYCLE_TIME": 10 for each in databases}
    recycled |= {"DEFAULT__SERVICE_PLUGINS": "ovn-router", "ML2__EXTENSION_DRIVERS": "port_security"}
    caches = ",".join(memcached.servers(site.cluster, tuple(site.cluster.nodes)))
    return {
        "quorate": {},
        "47d1c271": recycled | {"TOKEN__CACHING": "false", "TOKEN__CACHE_ON_ISSUE": "false"},
        "kolla": recycled
        | {f"{each}__MAX_POOL_SIZE": 1 for each in databases}
        | dict.fromkeys(("CACHE__EXPIRATION_TIME", "TOKEN__CACHE_TIME", "IDENTITY__CACHE_TIME"), 600)
        | {"KEYSTONE_AUTHTOKEN__MEMCACHED_SERVERS": caches},
    }[name]


async def quieten(site: Site, hosts: Hosts) -> None:
    """Ends the periodic work that would take both processors: monitors, surveys, and the added compute nodes."""
    await (await hosts.host("ctl1")).run("crm_attribute", "--name=maintenance-mode", "--update=true")
    for node in site.cluster.nodes:
        await (await hosts.host(node)).run("systemctl", "stop", "quorate-evacuation")
    host = await hosts.host("cmp2")
    parent = (await host.run("systemctl", "show", "--value", "--property=MainPID", "nova-compute")).stdout.strip()
    await host.run("pkill", "-KILL", "--parent", parent)


async def switch(site: Site, hosts: Hosts, name: str) -> None:
    """Run `quieten` first, or Pacemaker takes the restarts for failures."""
    variables = "".join(f"Environment=OS_{key}={value}\n" for key, value in _variables(name, site).items())
    commit = "HEAD" if name == "quorate" else BEFORE
    patches = {each: _source(commit, each) for each in PATCHES}

    async def one(node: str) -> None:
        host = await hosts.host(node)
        folders = (await host.run("find", "/usr/lib/quorate/versions", "-name", "patches")).stdout.split()
        files = {f"{folder}/{each}.py": text for folder in folders for each, text in patches.items()}
        for unit, service in UNITS.items():
            command = f"/usr/bin/uwsgi-core --ini /etc/quorate/uwsgi/{service}-api.ini --processes 2 --threads 1"
            workers = f"ExecStart=\nExecStart={command}\n" if service and name == "kolla" else ""
            files[f"/run/systemd/system/{unit}.service.d/bench.conf"] = f"[Service]\n{variables}{workers}"
        for path, text in files.items():
            await host.run("install", "-D", "--mode=644", "/dev/stdin", path, input=text)
        await host.run("systemctl", "daemon-reload")
        await host.run("systemctl", "restart", "memcached", *UNITS, timeout=600)

    await asyncio.gather(*map(one, site.cluster.nodes))


def _source(commit: str, patch: str) -> str:
    return subprocess.check_output(["git", "show", f"{commit}:src/quorate/node/patches/{patch}.py"], text=True)
