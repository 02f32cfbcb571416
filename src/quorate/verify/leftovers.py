"""Deletes what a run has created: its images and flavors, and whatever a failed or interrupted test has left.

An object belongs to a run if its name, or that of its project, begins with the prefix. Nothing else is touched.
Projects go last, and stay while they have anything. So the next run finds the rest.
"""

from collections.abc import Container
from dataclasses import dataclass

from quorate.openstack_api import Failed
from quorate.openstack_api.client import Cloud, Object
from quorate.verify.configuration import PREFIX

OWNERS = (
    "project_id",
    "tenant_id",
    "owner",
    "os-vol-tenant-attr:tenant_id",
    "os-extended-snapshot-attributes:project_id",
    "os-backup-project-attr:project_id",
)
"""The keys with an object's project."""
ALL = "/detail?all_tenants=1"
CINDER = {"OpenStack-API-Version": "volume 3.18"}
"""From this version, a backup names its project."""


@dataclass(frozen=True)
class Kind:
    """A kind of object."""

    service: str
    path: str
    name: str
    query: str = ""
    is_slow: bool = False
    """Whether the object stays for a while after the request to delete it."""


KINDS = (
    Kind("compute", "/v2.1/servers", "server", ALL, is_slow=True),
    Kind("block-storage", "/v3/backups", "backup", ALL, is_slow=True),
    Kind("image", "/v2/images", "image", "?visibility=all&limit=1000"),
    Kind("block-storage", "/v3/snapshots", "snapshot", ALL, is_slow=True),
    Kind("block-storage", "/v3/volumes", "volume", ALL, is_slow=True),
    Kind("block-storage", "/v3/types", "volume_type", "?is_public=None"),
    Kind("compute", "/v2.1/flavors", "flavor", "?is_public=None"),
    Kind("compute", "/v2.1/os-aggregates", "aggregate"),
    Kind("network", "/v2.0/floatingips", "floatingip"),
    Kind("network", "/v2.0/routers", "router"),
    Kind("network", "/v2.0/ports", "port"),
    Kind("network", "/v2.0/networks", "network"),
    Kind("network", "/v2.0/subnetpools", "subnetpool"),
    Kind("network", "/v2.0/security-groups", "security_group"),
)
"""In an order in which they can be deleted."""
OF_IDENTITY = tuple(
    Kind("identity", f"/v3/{name}s", name) for name in ("service", "user", "group", "role", "project", "domain")
)


async def delete(cloud: Cloud) -> list[str]:
    """Deletes all objects of runs. Returns a sentence for each that remains. Raises Failed, HostError."""
    projects = {each["id"] for each in await cloud.listed("identity", "/v3/projects", "project") if is_ours(each, ())}
    remaining: list[str] = []
    for kinds in (KINDS, OF_IDENTITY):
        for kind in kinds:
            if kind.service in cloud.urls:
                remaining += await _delete_all(cloud, kind, projects)
        if remaining:
            break
    return remaining


def is_ours(found: Object, projects: Container[str]) -> bool:
    """Whether a run has created the object. `projects` are those of runs."""
    return str(found.get("name")).startswith(f"{PREFIX}-") or any(found.get(key) in projects for key in OWNERS)


async def _delete_all(cloud: Cloud, kind: Kind, projects: Container[str]) -> list[str]:
    headers = CINDER if kind.service == "block-storage" else {}
    remaining = []
    for found in await cloud.listed(kind.service, kind.path + kind.query, kind.name, headers=headers):
        if is_ours(found, projects):
            title = f"{kind.name.replace('_', ' ')} {found.get('name') or found['id']}"
            try:
                await _delete(cloud, kind, found)
                cloud.say(f"deleted: {title}")
            except Failed as failed:
                remaining.append(f"{title}: {failed.detail}")
                cloud.say(f"not deleted: {title}")  # an interrupted run prints no summary
    return remaining


async def _delete(cloud: Cloud, kind: Kind, found: Object) -> None:
    path = f"{kind.path}/{found['id']}"
    match kind.name:
        case "router":
            for port in await cloud.listed("network", f"/v2.0/ports?device_id={found['id']}", "port"):
                if "router_interface" in port["device_owner"]:
                    wanted = {"port_id": port["id"]}
                    await cloud.once("network", "PUT", f"{path}/remove_router_interface", 200, 404, json=wanted)
        case "aggregate":
            for host in found["hosts"]:
                await cloud.once("compute", "POST", f"{path}/action", 200, json={"remove_host": {"host": host}})
        case "domain":
            await cloud.once("identity", "PATCH", path, 200, json={"domain": {"enabled": False}})
    await cloud.once(kind.service, "DELETE", path, 200, 202, 204, 404)
    if kind.is_slow:
        await cloud.follow(kind.service, path, kind.name, ("deleted", "DELETED", "error_deleting", "available"))
