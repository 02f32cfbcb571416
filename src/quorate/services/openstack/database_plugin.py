"""The plugin with which OpenStack's services wait for the database, on the hosts
(`quorate.node.patches.database_plugin`).
"""

from quorate.services.blocks.node_programs import FOLDER
from quorate.services.parts import File

PARAMETER = "plugin=quorate"
"""The parameter of a connection that loads it."""
MODULE = "quorate.node.patches.database_plugin"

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
    File(f"{PACKAGE}/METADATA", (METADATA,)),
    File(f"{PACKAGE}/entry_points.txt", (ENTRY_POINTS,)),
)
"""The metadata of the plugin. All services share it, so a change restarts none; they load it when they start."""
