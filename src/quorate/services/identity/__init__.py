"""Identity: Keystone on every node, with Fernet tokens.

Its data is in SQL, and in keys that are the same on all nodes. `quorate.steps.data.identity` creates the first user and
the catalogue.

openid  logins through OpenID Connect
"""

import re
from collections.abc import Iterator

from quorate.cluster.findings import Path, Problem
from quorate.cluster.model import Api, Cluster
from quorate.services import openstack
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.declaration import Declaration
from quorate.services.identity import openid
from quorate.services.openstack import Program, Service
from quorate.services.openstack.oslo import Own
from quorate.services.parts import KeyRepository, Part, join

NAME = "identity"
PORT = 5000
UNIT = "keystone.service"

ADMIN = "admin"
"""The first user, and its project."""
ADMIN_SECRET = "identity-admin"  # noqa: S105

ENTRY = "/usr/lib/quorate/identity_api.py"

TOKEN_KEYS = "identity-tokens"  # noqa: S105
"""The name of the key repository for tokens."""
TOKENS = "/etc/keystone/fernet-keys"
CREDENTIALS = "/etc/keystone/credential-keys"

EXPIRY = 3600
"""Seconds for which a token is valid."""
GRACE = 172800
"""Seconds after a token's expiry in which services may still use it for operations that have begun."""
LIFETIMES = {"expiration": EXPIRY, "allow_expired_window": GRACE}
_SECONDS = re.compile("[0-9]{1,10}")
ROTATION = EXPIRY + GRACE
"""The shortest time between two rotations in seconds, so that no token outlives the key that it was created with."""
MAX_KEYS = (EXPIRY + GRACE) // ROTATION + 2
"""Keystone's rule: the old keys of valid tokens, the primary key, and the staged key."""


OWN = Own(
    files=r"domains/keystone\.[\w. -]+\.conf",
    example="domains/keystone.DOMAIN.conf",
    fixed={
        r"identity\.(driver|default_domain_id)": "The accounts of all services are in the domain `Default`, in SQL. "
        "For LDAP, write the driver for another domain: `domains/keystone.DOMAIN.conf: {identity: {driver: ldap}}`.",
        r"identity\.domain_(config_dir|configurations_from_database)": "Keystone reads the files of domains from "
        "/etc/keystone/domains.",
        r"token\.provider|(fernet_tokens|credential)\..*": "Keys are rotated so that all nodes can read every valid "
        "token. That depends on these values.",
        r"DEFAULT\.public_endpoint": "Write the name of the APIs as `fqdn`, beside the `vip` of their network.",
    },
)
"""The rules for a site's own settings."""
UNCACHED = {"caching": "false", "cache_on_issue": "false"}
"""Keystone would send whole receipts to memcached without encryption. For tokens, the patch `cached_tokens` prevents
that."""


def blueprint(identity: Api, cluster: Cluster) -> Part:
    """Keystone on the nodes of `on`."""
    problems = tuple(
        Problem("bad-setting", path, "this must be a number of seconds", todo="Write a whole number without a unit.")
        for path, value in _own_lifetimes(identity)
        if not _SECONDS.fullmatch(value)
    )
    service = _service(identity, cluster)
    logins = openid.blueprint(cluster.openid, service, identity.on, cluster) if cluster.openid else Part()
    return join([openstack.blueprint(service, identity.on, cluster), logins, Part(problems=problems)])


def _own_lifetimes(identity: Api) -> Iterator[tuple[Path, str]]:
    for section, options in identity.settings.get("keystone.conf", {}).items():
        for option, value in options.items():
            if section.lower() == "token" and option.replace("-", "_") in LIFETIMES:
                yield ("services", NAME, "settings", "keystone.conf", section, option), str(value)


def _lifetime(identity: Api) -> int:
    """Seconds for which a service may accept a token."""
    own = {
        str(path[-1]).replace("-", "_"): int(each)
        for path, each in _own_lifetimes(identity)
        if _SECONDS.fullmatch(each)
    }
    return sum((LIFETIMES | own).values())


def _service(identity: Api, cluster: Cluster) -> Service:
    migrate = ("keystone-manage", "db_sync")
    revisions = f"{cluster.release_of(NAME).library}/keystone/common/sql/migrations/versions"
    links, lifetime = openstack.base_of_links(PORT, cluster), _lifetime(identity)
    return Service(
        name=NAME,
        project="keystone",
        config="/etc/keystone/keystone.conf",
        own=OWN,
        settings={
            "DEFAULT": {**openstack.LOGGING, **({"public_endpoint": links} if links else {})},
            "database": openstack.sql(NAME, "keystone", cluster),
            "cache": openstack.cache(cluster),
            # The defaults are an hour and ten minutes. A memcached that was unreachable may have outdated values.
            "revoke": {"cache_time": openstack.CACHE_SECONDS},
            "identity": {
                "cache_time": openstack.CACHE_SECONDS,
                # bcrypt reads no more. With the default, 4096, Keystone logs a warning at each login.
                "max_password_length": Default("72"),
                **({"domain_specific_drivers_enabled": "true"} if _has_domains(identity) else {}),
            },
            "token": {
                "provider": "fernet",
                **{option: Default(seconds) for option, seconds in LIFETIMES.items()},
                "cache_time": Default(openstack.CACHE_SECONDS),
            },
            "receipt": UNCACHED,
            "fernet_tokens": {"key_repository": TOKENS, "max_active_keys": str(MAX_KEYS)},
            "credential": {"key_repository": CREDENTIALS},
            "oslo_middleware": openstack.BEHIND_FRONT,
            # No program reads notifications, and they would fill a quorum queue.
            "oslo_messaging_notifications": {"driver": "noop"},
            **(openid.keystone_settings(cluster) if cluster.openid else {}),
        },
        programs=(
            Program("api", UNIT, "keystone", wsgi=ENTRY, port=PORT, uwsgi=openid.UWSGI if cluster.openid else ()),
        ),
        files=(launcher(ENTRY, "patches/launchers/identity_api", restarts=(UNIT,)),),
        schemas=(openstack.schema(NAME, "keystone", identity.on, migrate, "keystone", revisions),),
        keys=(
            KeyRepository(TOKEN_KEYS, TOKENS, "keystone:keystone", identity.on, MAX_KEYS, lifetime),
            KeyRepository("identity-credentials", CREDENTIALS, "keystone:keystone", identity.on, max_keys=MAX_KEYS),
        ),
        endpoints=(openstack.endpoint("identity", "keystone", "Identity", PORT, cluster, "/v3"),),
    )


def _has_domains(identity: Api) -> bool:
    """Whether the site has a file for a domain."""
    return any(name.startswith("domains/") for name in (*identity.settings, *identity.contents))


DECLARATION = Declaration(blueprint, cache_user="keystone", probe="identity:Identity")
