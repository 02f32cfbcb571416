"""Key manager: Barbican's API on every node. Its secrets are in SQL, encrypted with `KEY`.

The API makes new keys itself, so it needs no worker and no broker.
"""

import base64

from quorate.cluster.model import Api, Cluster
from quorate.services import openstack
from quorate.services.blocks.fingerprints import fingerprint
from quorate.services.blocks.node_programs import launcher
from quorate.services.blocks.own_settings import Default
from quorate.services.declaration import Declaration
from quorate.services.openstack import Program, Service, Settings
from quorate.services.parts import File, Part, Secret

NAME = "key-manager"
PORT = 9311
UNIT = "barbican-api.service"
ENTRY = "/usr/lib/quorate/key_api.py"
PASTE = "barbican-api-paste.ini"
KEY = "key-manager-key"
"""The secret that replaces Barbican's default key, which is public."""
READER = "key-reader"
"""The role of Nova's account with `move_encrypted`."""
POLICY = "/etc/barbican/policy.d/50-quorate.yaml"
READS_ALL = f"""secret_acl_read: "'read':%(target.secret.read)s or role:{READER}"\n"""
"""The role counts as an entry in each secret's access list, which permits only reading."""


class FernetKeys(Secret):
    """Keys of 32 bytes in Base64, each in an option `kek`. The first encrypts. Restored data needs replaced ones."""

    def spell(self, value: bytes) -> bytes:
        """The value as written into the file."""
        return b"\nkek = ".join(map(base64.urlsafe_b64encode, value.split()))


def blueprint(key_manager: Api, cluster: Cluster) -> Part:
    """Barbican on the nodes of `on`."""
    migrate = ("barbican-manage", "db", "upgrade")
    release = cluster.release_of(NAME)
    revisions = f"{release.library}/barbican/model/migration/alembic_migrations/versions"
    etc = "/etc" if PASTE in key_manager.contents else release.etc
    api = Program("api", UNIT, "barbican-api", ENTRY, port=PORT, environment=(f"QUORATE_PASTE={etc}/barbican/{PASTE}",))
    service = Service(
        name=NAME,
        project="barbican",
        config="/etc/barbican/barbican.conf",
        settings={
            "DEFAULT": {**openstack.LOGGING, "host_href": openstack.base_of_links(PORT, cluster)},
            "database": openstack.sql(NAME, "barbican", cluster),
            "keystone_authtoken": openstack.authtoken(NAME, "barbican", cluster),
            "oslo_middleware": openstack.BEHIND_FRONT,
            # The older rules let no member store a key, as for a TPM or an encrypted volume.
            "oslo_policy": {"enforce_new_defaults": Default("true")},
            "queue": {"enable": "false"},
            "simple_crypto_plugin": {"kek": (FernetKeys(f"all-{KEY}"),)},
        },
        programs=(api,),
        files=(
            fingerprint(KEY),
            File(POLICY, (READS_ALL if shares_keys(cluster) else "{}\n",), restarts=(UNIT,)),
            launcher(ENTRY, "patches/launchers/key_api", (UNIT,)),
        ),
        schemas=(openstack.schema(NAME, "barbican", key_manager.on, migrate, "barbican", revisions),),
        endpoints=(openstack.endpoint(NAME, "barbican", "Key manager", PORT, cluster),),
        accounts=(openstack.account(NAME, "barbican"),),
        needs_tables=True,  # it connects at its start
    )
    return openstack.blueprint(service, key_manager.on, cluster)


def shares_keys(cluster: Cluster) -> bool:
    """Whether Nova's account can read the keys of volumes."""
    return bool(cluster.services.key_manager and cluster.services.compute and cluster.services.compute.move_encrypted)


def pins_servers(cluster: Cluster) -> bool:
    """Whether a server can have a volume whose key Nova's account can't read. It can't be moved for its user then."""
    return bool(cluster.services.key_manager and cluster.services.block_storage) and not shares_keys(cluster)


def client(cluster: Cluster) -> Settings:
    """The sections for a service that keeps keys in Barbican (castellan); none in a cluster without it."""
    if not cluster.services.key_manager:
        return {}
    return {
        "key_manager": {"backend": "barbican"},
        "barbican": {
            "barbican_endpoint": openstack.internal_url(PORT, cluster),
            "barbican_api_version": "v1",
            "auth_endpoint": f"{openstack.internal_url(5000, cluster)}/v3",
            "verify_ssl_path": openstack.CA,
        },
    }


DECLARATION = Declaration(blueprint, cache_user="barbican")
