"""Mistakes in constraints: the rule that finds each, the cluster to change, and the change."""

# ruff: noqa: E501 (XML in one line, as tools write it)

from ..known import Change, cib, more
from .planting import location, without

MISTAKES: list[tuple[str, str, Change | list[Change]]] = [
    (
        "role-never-applies",
        "three",
        more("constraints", '<rsc_location id="x" rsc="database-address" role="Promoted" node="ctl1" score="1"/>'),
    ),
    (
        "constraint-unresolved",
        "three",
        more("constraints", '<rsc_order id="o" first="database-mariadb" then="nothing"/>'),
    ),
    ("location-unknown-node", "three", location("l", "database-mariadb", "ctl9", "-INFINITY")),
    (
        "colocation-without-role",
        "three",
        cib(
            'rsc="database-filesystem" with-rsc="database-volume" with-rsc-role="Promoted"',
            'rsc="database-filesystem" with-rsc="database-volume"',
        ),
    ),
    ("order-not-after-promotion", "three", cib('first-action="promote"', 'first-action="start"')),
    ("colocation-without-order", "three", without('id="database-filesystem-after-promotion"')),
    ("order-without-colocation", "three", without('id="database-mariadb-with-primary"')),
    (
        "order-loop",
        "three",
        more("constraints", '<rsc_order id="o" first="database-mariadb" then="database-address"/>'),
    ),
    (
        "leftover-constraint",
        "three",
        location("cli-ban-database-mariadb-on-ctl1", "database-mariadb", "ctl1", "-INFINITY"),
    ),
    (
        "replica-fenced-off",
        "three",
        more(
            "constraints",
            '<rsc_location id="drbd-fence-by-handler-r0" rsc="database-volume"><rule id="r" role="Promoted" score="-INFINITY">'
            '<expression id="e" attribute="#uname" operation="ne" value="ctl1"/></rule></rsc_location>',
        ),
    ),
    ("one-node-only", "three", location("l", "database-mariadb", "ctl1", "-INFINITY")),
]
_CLONES = "".join(
    f'<clone id="{id_}-clone"><primitive id="{id_}" class="ocf" provider="heartbeat" type="Dummy">'
    f'<operations><op id="{id_}-m" name="monitor" interval="10s"/></operations></primitive></clone>'
    for id_ in ("one", "two")
)
AMONG_OTHERS: list[tuple[str, list[Change]]] = [
    (
        "clone-not-interleaved",
        [more("resources", _CLONES), more("constraints", '<rsc_order id="o" first="one-clone" then="two-clone"/>')],
    ),
]
"""Mistakes that lead to further findings."""
