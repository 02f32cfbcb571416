"""The database: MariaDB, replicated by DRBD or by Galera.

mariadb            the server, and its blueprint on a replicated file system
galera             MariaDB as a Galera cluster, behind HAProxy
galera_members     what its members have in common, and the arbitrator
galera_eviction    the faster eviction of a member that has certainly failed
database_settings  own settings of MariaDB
mariadb_variables  the names and limits of MariaDB's variables
"""

from quorate.cluster.model import Cluster, Database
from quorate.services.database import galera, mariadb
from quorate.services.declaration import Declaration
from quorate.services.parts import Part


def blueprint(database: Database, cluster: Cluster) -> Part:
    """The blueprint for `replicated_by`."""
    chosen = galera.blueprint if database.replicated_by == "galera" else mariadb.blueprint
    return chosen(database, cluster)


DECLARATION = Declaration(blueprint, probe="sql:Sql", lab_gibibytes=lambda _: 1)
