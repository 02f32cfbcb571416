"""OpenStack's online data migrations. They convert the rows of an earlier release, once none of its programs runs."""

from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.hosts.turns import first_reachable
from quorate.progress import Say
from quorate.services.blocks import node_programs
from quorate.steps import locks

DATABASES = ("placement", "cinder", "nova")
TIMEOUT = 6 * 3600.0


async def run(hosts: Hosts, design: Design, say: Say) -> None:
    """Can be repeated. Without a limit of rows, each tool continues until none is left. Raises HostError."""
    for schema in (each for each in design.schemas if each.name in DATABASES):
        host = await first_reachable(hosts, schema.hosts)
        command = (f"{schema.name}-manage", "db", "online_data_migrations")
        as_user = node_programs.as_user(schema.user, schema.release)
        await locks.run_locked(host, schema.name, *command, under=as_user, timeout=TIMEOUT)
        say(f"{host.name}: {' '.join(command)}")
