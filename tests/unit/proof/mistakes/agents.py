"""Mistakes with the requirements of agents: the rule that finds each, the cluster to change, and the change."""

from ..known import more
from . import roles
from .planting import ADDRESS, address, parameters, primitive

EXPORT = primitive("export", "exportfs", parameters("export", directory="/var/lib/mysql/dumps"))
XFS = primitive("fs", "Filesystem", parameters("fs", device="/dev/sdc", directory="/srv", fstype="xfs"))
TICKET = more("constraints", '<rsc_ticket id="t" rsc="booth" ticket="site"/>')

MISTAKES = [("not-clonable", "three", more("resources", f'<clone id="twice">{XFS}</clone>'))]
AMONG_OTHERS = [
    ("dependency-missing", [more("resources", EXPORT)]),
    ("drbd-without-users", [roles.clone("drbd", promotable="true")]),
    ("lock-manager-missing", [more("resources", XFS.replace("xfs", "gfs2"))]),
    ("dlm-without-freeze", [more("resources", primitive("dlm", "controld"))]),
    ("address-before-export", [more("resources", f'<group id="nfs">{ADDRESS}{EXPORT}</group>')]),
    ("server-without-address", [roles.clone("pgsqlms", promotable="true"), address("10.20.0.99")]),
    ("booth-needs-ticket", [more("resources", primitive("booth", "booth-site")), TICKET]),
]
