"""Servers that are requested during a fault, at a real HTTPS server that ends them in given states."""

import asyncio
import json
from ipaddress import IPv4Address

import pytest

from quorate.design.model import ServiceDesign
from quorate.drill.server import batch
from quorate.openstack_api.client import Cloud
from quorate.progress import Silent

from .cloud_server import CloudHandler, Objects
from .openstack_server import PASSWORD, Server, issue

ACTIVE, ERROR = {"status": "ACTIVE"}, {"status": "ERROR", "fault": {"message": "No valid host"}}


class Nova(CloudHandler):
    """An end is a server's fields, or the HTTP status of a request that creates nothing."""

    def _route(self, body):
        held = self.objects.by_kind
        if self.path.startswith("/v2.1/servers") and "?" in self.path:  # without reasons, as for servers in cell 0
            return 200, {"servers": [each | {"fault": {}} for each in held["server"].values()]}
        if self.path == "/v2.1/servers":
            name = json.loads(body)["server"]["name"]
            end = self.ends[int(name.rpartition("-")[2]) - 1]
            if isinstance(end, int):
                return end, {}
            held["server"][name] = {"id": name, "name": name, **end}
            if kind := end.get("leaves"):
                held[kind]["new"] = {"id": "new"}
            return 202, {}
        if self.path.startswith("/v2.0/ports"):
            return 200, {"ports": list(held["port"].values())}
        if self.path.startswith(("/resource_providers", "/v2.1/os-quota-sets/admin")):
            return 200, {"resource_providers": [{"uuid": "1", "name": "cmp1"}], "allocations": held["allocation"]}
        return super()._route(body)


@pytest.mark.parametrize(
    ("ends", "problem"),
    [
        ([ACTIVE, ERROR, 503], ""),
        ([ERROR], "none of the new servers became ACTIVE"),
        ([ACTIVE, 202], "quorate-drill-2 was accepted, but doesn't exist"),
        ([ACTIVE, {"status": "BUILD"}], "quorate-drill-2 still has the state BUILD"),
        ([ACTIVE, {"status": "ERROR"}], "ERROR without a reason"),
        ([ACTIVE | {"leaves": "port"}], "the port new is left"),
        ([ACTIVE | {"leaves": "volume"}], "the volume new is left"),
        ([ACTIVE | {"leaves": "allocation"}], "the allocation of new on cmp1 is left"),
    ],
)
def test_unclear_ends_and_leftovers_are_problems(tmp_path, monkeypatch, ends, problem) -> None:
    for name in ("INTERVAL", "LIMIT", "RELEASE_LIMIT", "LOOK_EVERY"):
        monkeypatch.setattr(batch, name, 0.1)
    objects = Objects({kind: {"old": {"id": "old"}} for kind in ("server", "port", "volume", "allocation")})
    objects.by_kind["network"] = {"1": {"id": "1", "name": "first", "project_id": "admin"}}
    authority, certificate = issue(tmp_path)
    server = Server(certificate, type("Own", (Nova,), {"objects": objects, "ends": ends}))
    names = ("identity", "image", "compute", "network", "block-storage", "placement")
    services = {name: ServiceDesign(name, IPv4Address("127.0.0.1"), server.port, (), (), "", None) for name in names}

    async def run():
        servers = batch.Batch(Cloud(services, PASSWORD, authority, Silent()), len(ends), with_volumes=True)
        await servers.prepare()
        await servers.request()
        return await servers.await_builds() + await servers.delete()

    try:
        found = asyncio.run(run())
    finally:
        server.stop()
    assert [problem in each for each in found] == ([True] if problem else []), found
    assert not objects.by_kind["server"]
