"""The configuration files of a cluster of Pacemaker, DRBD and MariaDB, from the templates in `templates/`.

Ansible and pyinfra use the same templates, so there each value is a plain one, as in an inventory.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import jinja2

from quorate.design.fencing import secret
from quorate.site import Site

FOLDER = Path(__file__).with_name("templates")


def values(site: Site, totem: Sequence[str] = ()) -> dict[str, Any]:
    """The variables of the templates, with these options of Corosync's `totem`. Raises InputError without secrets."""
    cluster, volume = site.cluster, site.design.volumes[0]
    return {
        "cluster_name": cluster.name,
        "totem": list(totem),
        "nodes": [
            {
                "name": name,
                "links": [str(node.address_on(link)) for link in node.links],
                "has_volume": name in volume.hosts,
                "bmc": {
                    "address": str(node.bmc.ipmi),
                    "user": node.bmc.user,
                    "password": site.secrets.read(secret(name)).decode(),
                },
            }
            for name, node in cluster.nodes.items()
        ],
        "volume": {
            "device": volume.device,
            "disk": next(iter(volume.backing.values())),
            "hosts": [
                {"name": host, "address": str(cluster.nodes[host].address_on("storage"))} for host in volume.hosts
            ],
        },
        "database_address": str(site.design.services["database"].address),
    }


def render(name: str, site: Site, totem: Sequence[str] = ()) -> str:
    """The file from the template `NAME.j2`."""
    # The options are those of Ansible's module `template`.
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(FOLDER),
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        keep_trailing_newline=True,
        autoescape=False,  # noqa: S701  no HTML
    )
    return environment.get_template(f"{name}.j2").render(values(site, totem))
