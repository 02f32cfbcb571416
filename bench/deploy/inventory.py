"""The nodes and variables for Ansible and pyinfra. Both get the same values, and the lab's SSH settings."""

import pprint
import shlex
from pathlib import Path
from typing import Any

from bench.failover.configurations.crmsh import CRMSH
from bench.shared.cluster_files import values
from ruamel.yaml import YAML

from quorate.site import Site

PACKAGES = (
    "corosync",
    "crmsh",
    "drbd-utils",
    "e2fsprogs",
    "fence-agents-ipmilan",
    "mariadb-server",
    "pacemaker",
    "resource-agents",
)
"""The packages that the cluster needs. The nodes have them, so the tools only check that."""


def for_ansible(site: Site) -> Path:
    """Writes an inventory for Ansible beside the cluster file, and returns its path. Raises QuorateError."""
    inventory = {
        "all": {
            "vars": {
                "ansible_ssh_common_args": f"-F {shlex.quote(str(site.lab.ssh_config))}",
                **_common(site),
                **values(site, CRMSH.totem),
            }
        },
        "cluster": {"hosts": dict.fromkeys(site.cluster.nodes)},
        "storage": {"hosts": dict.fromkeys(site.design.volumes[0].hosts)},
    }
    file = _folder(site) / "inventory.yaml"
    YAML(typ="safe").dump(inventory, file)
    return file


def for_pyinfra(site: Site) -> Path:
    """The same for pyinfra.

    It looks for host keys by address, and the lab's file has them by name. So it gets a file of its own.
    """
    known, spec = _folder(site) / "known_hosts", site.lab.spec
    lines = [line.split(" ", 1) for line in (site.lab.folder / "known_hosts").read_text().splitlines()]
    known.write_text("".join(f"{spec.lab_address(name)} {key}\n" for name, key in lines))
    config = known.with_name("ssh_config")  # Paramiko needs another library for `Match exec`
    config.write_text(site.lab.ssh_config.read_text().partition("Match exec")[0])
    data = {
        "ssh_config_file": str(config),
        "ssh_known_hosts_file": str(known),
        **_common(site),
        "variables": values(site, CRMSH.totem),
    }
    groups = {"cluster": (list(site.cluster.nodes), data), "storage": (list(site.design.volumes[0].hosts), {})}
    text = "".join(f"{name} = {pprint.pformat(group, sort_dicts=False)}\n" for name, group in groups.items())
    file = _folder(site) / "inventory.py"
    file.write_text(text)
    return file


def _common(site: Site) -> dict[str, Any]:
    key = _folder(site) / "corosync-authkey"
    key.write_bytes(site.secret("corosync-authkey"))
    return {
        "packages": list(PACKAGES),
        "corosync_key": str(key),
        "create_database": " ".join(site.design.volumes[0].initialise[0]),
    }


def _folder(site: Site) -> Path:
    """The folder for the inventory, which contains secrets."""
    folder = site.path.with_suffix("")
    folder.mkdir(mode=0o700, exist_ok=True)
    return folder
