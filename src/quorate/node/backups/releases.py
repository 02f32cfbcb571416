"""The release of OpenStack that the tables of each database belong to.

Their revisions don't tell: most services have the same ones in two releases. So `apply` and `upgrade` write it into a
table. Each backup has that table, and the binary logs have its changes, so it is right for every restored moment. It is
in the database `mysql`, which no restore replaces. A cloud that has only ever run 2025.1 doesn't have it.
"""

TABLE = ("mysql", "quorate_releases")
NAME = ".".join(TABLE)
CREATE = f"CREATE TABLE IF NOT EXISTS {NAME} (name CHAR(64) PRIMARY KEY, openstack CHAR(16) NOT NULL) ENGINE = InnoDB"
SELECT = f"SELECT name, openstack FROM {NAME}"  # noqa: S608
