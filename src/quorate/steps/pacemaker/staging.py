"""Services that enter the cluster's configuration after their first migration.

Some programs end if their tables don't exist, such as Nova's conductor. Pacemaker would give up on them, and start them
beside the migrations, which then take several times as long. So their resources are added last, when the tables, the
accounts and the catalogue exist. Resources that the cluster already has always stay.
"""

import dataclasses
from collections.abc import Container, Iterable

from quorate.design.model import Design
from quorate.hosts import pacemaker
from quorate.services.parts import AttributeRule, Colocation, Constraint, Location, Schema
from quorate.steps.data.databases import sql_state
from quorate.steps.step import View


def missing(design: Design, view: View) -> list[str]:
    """The resources of such services that the cluster doesn't have yet."""
    return _absent((schema for schema in design.schemas if schema.comes_first), view)


def staged(design: Design, view: View) -> Design:
    """The design without those whose tables don't exist yet, and without their constraints."""
    sql = sql_state(view)

    def is_empty(schema: Schema) -> bool:
        return sql is None or schema.name in sql.unfinished or not sql.revisions.get(schema.name)

    late = _absent((schema for schema in design.schemas if schema.comes_first and is_empty(schema)), view)
    return without(design, late) if late else design


def without(design: Design, resources: Container[str]) -> Design:
    """The design without some resources and their constraints."""
    return dataclasses.replace(
        design,
        resources=tuple(each for each in design.resources if each.id not in resources),
        constraints=tuple(each for each in design.constraints if not _concerns(each, resources)),
    )


def _absent(schemas: Iterable[Schema], view: View) -> list[str]:
    """The resources that use these schemas and aren't in the cluster's configuration."""
    status = pacemaker.quorate_status(view)
    known = {each.get("id") for each in status.cib.iter("clone")} if status and status.cib is not None else set()
    return [
        clone for clone in dict.fromkeys(each for schema in schemas for each in schema.clones) if clone not in known
    ]


def _concerns(constraint: Constraint, resources: Container[str]) -> bool:
    match constraint:
        case Colocation():
            return constraint.resource in resources or constraint.with_resource in resources
        case Location() | AttributeRule():
            return constraint.resource in resources
        case _:
            return constraint.first in resources or constraint.then in resources
