"""The part of `quorate rotate` for keys: their effects, and what they need besides `apply`. All of it can be repeated.

barbican  encrypts the keys of projects with the new master key
"""

from collections.abc import Collection

from quorate.credentials import derived
from quorate.credentials.rollover import Stage, beside
from quorate.design.pacemaker import AUTHKEY
from quorate.hosts import Hosts
from quorate.operations.rekeying import barbican
from quorate.progress import Say
from quorate.services import dashboard, key_manager
from quorate.services.database import mariadb
from quorate.services.identity import openid
from quorate.site import Site
from quorate.steps.data import cookie
from quorate.steps.data.databases import wait_for_server

EFFECTS: dict[str, str] = {
    "compute-metadata": "Servers get no metadata while the agent on their compute node restarts.",
    AUTHKEY: "Clients notice nothing. The keys of the health monitors change with it.",
    cookie.SECRET: "The brokers restart one at a time, and services reconnect.",
    dashboard.KEY: "Users of the dashboard must log in again.",
    openid.COOKIE_KEY: "A login through OpenID Connect that is in progress fails, and must be repeated.",
    derived.BASE: "New backups need the new key: copy it to a safe place. Older backups stay readable.",
    key_manager.KEY: "Clients notice nothing. The keys of projects and volumes stay the same.",
}
"""By a pattern of secrets: what clients notice of a change."""
FIXED: dict[str, str] = {
    "drbd-*": "DRBD accepts only one secret, so a host that reboots during the change stops replicating. While both "
    "copies are current, delete the secret's file, and run `quorate init` and `quorate apply`.",
    "orchestration-key": "Heat has only one key, and can't encrypt the trusts and resource data of stacks again. With "
    "a new key, existing stacks would break, also those in backups. Change it only in a cloud without stacks: delete "
    "its file, and run `quorate init` and `quorate apply`.",
}
"""By a pattern of secrets: why `rotate` leaves them, and what the site does."""


async def before_apply(site: Site, hosts: Hosts, stage: int, names: Collection[str], say: Say) -> None:
    """Runs when the state folder is at this stage."""
    if stage == Stage.TRUST and derived.BASE in names:
        coming, _ = beside(site.secrets.path(derived.BASE))
        say(f"Copy the new key of the backups to a safe place: {coming}. After this stage its name is {derived.BASE}")


async def after_apply(site: Site, hosts: Hosts, stage: int, names: Collection[str], say: Say) -> None:
    """Runs when all hosts are at this stage. Raises HostError."""
    if stage == Stage.REVOKE and key_manager.KEY in names and key_manager.NAME in site.design.services:
        server = await wait_for_server(hosts, site.design.services[mariadb.NAME].hosts, say)
        for project in await barbican.rewrap(server, derived.all_values(site.secrets, key_manager.KEY).split()):
            say(f"Warning: no master key in the state folder decrypts Barbican's key of the project {project}")
        say("Barbican's database uses the new master key")
