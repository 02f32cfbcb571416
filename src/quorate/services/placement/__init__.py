"""Placement: the free capacity of each resource provider. It runs on every node; its data is in SQL."""

from quorate.cluster.model import Api, Cluster
from quorate.cluster.releases import EPOXY, GAZPACHO
from quorate.services import openstack
from quorate.services.declaration import Declaration
from quorate.services.openstack import Program, Service
from quorate.services.parts import Part

NAME = "placement"
PORT = 8778
WSGI = {EPOXY: "/usr/bin/placement-api", GAZPACHO: "placement.wsgi.api"}


def blueprint(placement: Api, cluster: Cluster) -> Part:
    """Placement on the nodes of `on`."""
    migrate = ("placement-manage", "db", "sync")
    release = cluster.release_of(NAME)
    revisions = f"{release.library}/placement/db/sqlalchemy/alembic/versions"
    service = Service(
        name=NAME,
        project="placement",
        config="/etc/placement/placement.conf",
        settings={
            "DEFAULT": openstack.LOGGING,
            "placement_database": openstack.sql(NAME, "placement", cluster),
            "keystone_authtoken": openstack.authtoken(NAME, "placement", cluster),
            "oslo_middleware": openstack.BEHIND_FRONT,
        },
        programs=(
            # The root lists the API's versions without a login.
            Program("api", "placement-api.service", "placement-api", wsgi=WSGI[release], port=PORT, health="/"),
        ),
        databases=("placement_database",),
        schemas=(openstack.schema(NAME, "placement", placement.on, migrate, "placement", revisions),),
        endpoints=(openstack.endpoint("placement", "placement", "Placement", PORT, cluster),),
        accounts=(openstack.account(NAME, "placement"),),
        needs_tables=True,  # it writes the standard traits at its start
    )
    return openstack.blueprint(service, placement.on, cluster)


DECLARATION = Declaration(blueprint, cache_user="placement", probe="placement:Placement")
