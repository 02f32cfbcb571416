"""A cloud of any size: its rows in MariaDB, and its compute nodes as users of one SSH server on 127.0.0.1.

`python -m tests.unit.reconcile.simulated NODES SERVERS` measures an audit of it.
"""

import asyncio
import contextlib
import json
import resource
import statistics
import sys
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

import asyncssh
from tests import mariadb

from quorate.cluster.releases import DEFAULT
from quorate.hosts import Endpoint, Hosts
from quorate.reconcile import audit, records

from .conftest import TABLES

ROWS = """
INSERT nova.compute_nodes (uuid, host) SELECT CONCAT('u', seq), CONCAT('cmp', seq) FROM nova.seq_0_to_{last_node};
INSERT placement.resource_providers SELECT seq, CONCAT('u', seq), '' FROM nova.seq_0_to_{last_node};
CREATE VIEW nova.every AS SELECT CONCAT('s', seq) AS server, CONCAT('v', seq) AS volume, CONCAT('p', seq) AS port,
    seq % {nodes} AS node, CONCAT('cmp', seq % {nodes}) AS host FROM nova.seq_0_to_{last_server};
INSERT nova.instances (uuid, display_name, vm_state, host) SELECT server, server, 'active', host FROM nova.every;
INSERT nova.block_device_mapping SELECT server, volume, volume, 0 FROM nova.every;
INSERT cinder.volumes (id, status, size) SELECT volume, 'in-use', 1 FROM nova.every;
INSERT cinder.volume_attachment (id, instance_uuid, volume_id) SELECT volume, server, volume FROM nova.every;
INSERT neutron.ports SELECT port, server FROM nova.every;
INSERT neutron.ml2_port_bindings SELECT port, host, 'ACTIVE' FROM nova.every;
INSERT placement.allocations SELECT server, node FROM nova.every;
"""


def domain(number):
    own = {"volumes": {f"v{number}": "vdb"}, "sizes": {f"v{number}": 1}, "ports": [f"p{number}"]}
    return {"id": f"s{number}", "name": f"s{number}", "number": number, "is_running": True, **own}


@contextlib.asynccontextmanager
async def cloud(sql, folder, nodes, servers):
    """Gives the domains by node, and a function for an audit. A node without a list fails."""
    await sql.run(TABLES + ROWS.format(nodes=nodes, last_node=nodes - 1, last_server=servers - 1))
    domains = {f"cmp{node}": [*map(domain, range(node, servers, nodes))] for node in range(nodes)}

    class Server(asyncssh.SSHServer):
        def begin_auth(self, username):
            return False

    async def answer(process):
        is_program = await process.stdin.read()
        own = domains[process.get_extra_info("username")] if is_program else 0  # `id -u`: the user is root
        process.stdout.write(json.dumps(own))
        process.exit(own is None)

    async def look():
        endpoints = [Endpoint(name, "127.0.0.1", name, port=server.get_port()) for name in domains]
        tables = dict.fromkeys(records.AUDITED, sql)
        async with Hosts(endpoints, folder / "config") as hosts:
            with mock.patch.object(records, "in_use", lambda *_: records.read(tables, with_history=False)):
                return await audit.look(hosts, SimpleNamespace(releases={"compute": DEFAULT}, compute_hosts=domains))

    key = asyncssh.generate_private_key("ssh-ed25519")
    (folder / "known").write_bytes(b"* " + key.export_public_key())
    (folder / "config").write_text(f"UserKnownHostsFile {folder}/known\nIdentityFile none\n")
    options = {"server_factory": Server, "server_host_keys": [key], "process_factory": answer}
    async with asyncssh.listen("127.0.0.1", 0, **options) as server:
        yield domains, look


async def measure(sql, folder, nodes, servers):
    async with cloud(sql, folder, nodes, servers) as (_, look):
        seconds, before = [], resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        for _ in range(5):
            began, found = time.monotonic(), await look()
            seconds.append(time.monotonic() - began)
            assert (found.servers, found.differences) == (servers, ()), found.silent or found.differences[:3]
    grown = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before
    print(f"median of five: {statistics.median(seconds):.1f} s; memory: {grown >> 10} MiB more")


if __name__ == "__main__":
    with mariadb.running() as database, tempfile.TemporaryDirectory() as temporary:
        asyncio.run(measure(records.Sql(database, str(database.socket)), Path(temporary), *map(int, sys.argv[1:])))
