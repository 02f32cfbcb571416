"""Restarts API servers after a restore that has replaced their accounts in Identity.

An API server checks its clients' tokens with a token of its own account, and uses that until it expires. On new nodes,
`apply` creates the accounts, and a restore replaces them by the earlier ones, which have other IDs. Keystone then
answers each check with 404. The server (keystonemiddleware) takes this for an invalid token of the client, and would
reject all clients until then.
"""

from quorate.design.model import Design
from quorate.hosts.ssh import Host
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services.openstack import account_secret
from quorate.steps.pacemaker.managed import managed
from quorate.steps.pacemaker.restarts import restart_at_once

TABLE = ("keystone", "local_user")
"""The table of the accounts."""


async def replaced(host: Host, design: Design, before: str) -> list[str]:
    """The resources of the API servers whose accounts have other IDs than before the restore.

    Args:
        host: the host with the running database.
        design: the cluster's.
        before: the name under which the restore has kept the replaced database.
    """
    both = f"keystone.local_user AS now JOIN `{before}`.local_user AS earlier USING (domain_id, name)"
    changed = f"SELECT now.name FROM {both} WHERE now.user_id <> earlier.user_id"  # noqa: S608  names from `exchange`
    names = (await host.run(*CLIENT, f"--execute={changed}")).stdout.splitlines()
    secrets = {account.secret for account in design.accounts if account.name in names}
    units = {unit for name, each in design.services.items() if account_secret(name) in secrets for unit in each.units}
    return [each.resource for each in managed(design) if each.is_cloned and each.unit in units]


async def restart(host: Host, resources: list[str], say: Say) -> None:
    """Restarts all instances at once, because none of them accepts a client."""
    for resource in resources:
        await restart_at_once(host, resource)
        say(f"{resource} restarted")
