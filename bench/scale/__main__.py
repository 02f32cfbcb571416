"""The command. Measurements are lines of JSON."""

import json
import sys
from pathlib import Path

from bench import scale
from bench.scale import population, settings, timing

from quorate.hosts import Hosts
from quorate.openstack_api.client import connected
from quorate.progress import Silent
from quorate.site import Site


async def run(site: Site, hosts: Hosts, step: str, value: str = "") -> None:
    """A step that changes the lab."""
    with connected(site, Silent(), "The benchmark ends.") as cloud:
        match step:
            case "nodes":
                await population.add_nodes(cloud, hosts, int(value))
            case "ports":
                await population.add_ports(cloud, hosts, int(value))
            case "servers":
                await population.add_servers(cloud, hosts, int(value))
            case "quiet":
                await settings.quieten(site, hosts)
            case "settings":
                await settings.switch(site, hosts, value)
            case "evacuate":
                print(json.dumps(await population.evacuate(cloud, site, int(value))))


match sys.argv[1:]:
    case [file, "rally", *groups]:
        iterations = {name: int(count) for name, count in (each.split("=") for each in groups)}
        print(json.dumps(timing.measure(Path(file), iterations)))
    case [file, "nodes" | "ports" | "servers" | "evacuate" | "quiet" | "settings" as command, *arguments]:
        lab = Site.open(Path(file)).enter()
        if not lab.lab.exists():
            sys.exit(f"{file} has no running lab. Run `make cloud` first.")
        lab.run(lambda hosts: run(lab, hosts, command, *arguments))
    case _:
        sys.exit(scale.__doc__)
