"""The cluster file as a JSON Schema (draft 7), so that editors can complete keys and mark unknown ones.

It is derived from `schema`, and accepts every valid file. pydantic's own would describe the values after their
conversion: a size as a number of bytes.
"""

import enum
from collections.abc import Iterable
from datetime import timedelta
from ipaddress import IPv4Address, IPv4Network
from types import NoneType, UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from quorate.cluster import units
from quorate.cluster.keys.schema import WrittenCluster
from quorate.cluster.keys.schema_base import Written
from quorate.cluster.keys.schema_facility import WrittenPdu
from quorate.cluster.keys.values import BodySize, Choice, Memory, Size
from quorate.cluster.model import Vlans
from quorate.cluster.releases import RELEASES
from quorate.cluster.text.short_forms import HOSTS

Schema = dict[str, Any]


def _amount(names: Iterable[str]) -> Schema:
    return {"type": "string", "pattern": f"^[0-9]+ ?({'|'.join(names)})$"}


_PLAIN: dict[object, Schema] = {
    bool: {"type": "boolean"},
    int: {"type": "integer"},
    timedelta: _amount(units.DURATIONS),
    **{each: {"type": ["string", "integer"]} for each in (str, Vlans)},
    **{each: {"type": "string"} for each in (IPv4Address, IPv4Network)},
}
_SIZES = [get_args(each)[1] for each in (Size, Memory, BodySize)]
_SHORT_FORMS = ("array", "string")


def json_schema() -> Schema:
    """The schema of the whole file."""
    whole = _section(WrittenCluster)
    for key in HOSTS:
        whole["properties"][key]["type"] += _SHORT_FORMS
    # Editors read an unquoted name as a number.
    whole["properties"]["openstack"] = {"enum": [*map(float, RELEASES), *RELEASES]}
    head = {"$schema": "http://json-schema.org/draft-07/schema#", "title": "Quorate's cluster file"}
    return head | whole | {"type": "object", "required": ["cluster", "nodes", "services"]}


def _section(model: type[Written]) -> Schema:
    keys = {each.alias or name: _value(each.annotation, *each.metadata) for name, each in model.model_fields.items()}
    types = ["object", "null", *(_SHORT_FORMS if model is WrittenPdu else ())]
    return {"type": types, "properties": keys, "additionalProperties": False}


def _value(kind: Any, *notes: object) -> Schema:
    """The schema for a type with its annotations. Empty for a value with several shapes, such as a store."""
    for note in notes:
        if isinstance(check := getattr(note, "func", None), Choice):
            return {"enum": list(check.words)}
        if note in _SIZES:
            return _amount(units.SIZES)
    origin, inner = get_origin(kind), get_args(kind)
    if origin is Annotated:
        return _value(*inner)
    if origin in (Union, UnionType):
        first, *others = (_value(each) for each in inner if each is not NoneType)
        return {"anyOf": [first, *others]} if others else first
    if origin is dict:
        return {"type": ["object", "null"], "additionalProperties": _value(inner[1])}
    if origin in (tuple, frozenset) and kind != Vlans:
        return {"anyOf": [{"type": "array", "items": _value(inner[0])}, _value(inner[0])]}
    if isinstance(kind, enum.EnumType):
        return {"enum": [*map(str, kind)]}
    return _section(kind) if isinstance(kind, type) and issubclass(kind, Written) else _PLAIN.get(kind, {})
