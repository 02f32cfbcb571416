"""The plugin with which OpenStack's services wait for the database, on the hosts (`quorate.node.database_plugin`)."""

from quorate import node
from quorate.services.parts import File

FOLDER = "/usr/lib/quorate/python"
"""For the environment variable PYTHONPATH of the services."""
PARAMETER = "plugin=quorate"
"""The parameter of a connection that loads it."""
MODULE = "quorate_database_plugin"

PACKAGE = f"{FOLDER}/quorate_node-1.dist-info"
METADATA = """\
Metadata-Version: 2.1
Name: quorate-node
Version: 1
"""
ENTRY_POINTS = f"""\
[sqlalchemy.plugins]
quorate = {MODULE}:Plugin
"""
"""SQLAlchemy finds plugins in the metadata of installed packages."""


FILES = (
    File(f"{FOLDER}/quorate_transactions.py", (node.source("transactions"),)),
    File(f"{FOLDER}/{MODULE}.py", (node.source("database_plugin"),)),
    File(f"{PACKAGE}/METADATA", (METADATA,)),
    File(f"{PACKAGE}/entry_points.txt", (ENTRY_POINTS,)),
)
"""The plugin as a Python package. All services share it, so a change restarts none; they load it when they start."""
