"""Ranges of hosts and their values: `cmp[01-30]`, `10.20.0.[101-106,108-131]`.

Addresses don't count up from a first one. They have a range of their own, of the same length. Otherwise a host that
leaves the range would pass its addresses to the next one, including that of its BMC.
"""

import re
from collections.abc import Iterable, Iterator
from typing import Any

from quorate.cluster.filling.provider_networks import GATEWAYS, PROVIDER_NETWORKS
from quorate.cluster.findings import Path, Problem, quoted
from quorate.cluster.text.document import Document

LONGEST = 1000
_RANGE = re.compile(r"([^\[\]\s]{0,200})\[([0-9][0-9 ,.:-]{0,999})\]([^\[\]\s]{0,200})")
_EXAMPLE = "For example `cmp[01-30]` or `cmp[01-06,09]`."


def is_range(text: str) -> bool:
    """Whether a text is meant as a range."""
    return bool(_RANGE.fullmatch(text))


def members(text: str) -> list[str]:
    """What a text stands for. Numbers have at least the digits of the first one. Raises ValueError with the reason."""
    if not (found := _RANGE.fullmatch(text)):
        return [text]
    numbers: list[str] = []
    for part in found[2].replace(" ", "").split(","):
        if not (ends := re.fullmatch("([0-9]{1,9})(?:-([0-9]{1,9}))?", part)):
            raise ValueError("is not a range")
        if not (span := range(int(ends[1]), int(ends[2] or ends[1]) + 1)):
            raise ValueError("counts backwards")
        if len(numbers) + len(span) > LONGEST:
            raise ValueError(f"has more than {LONGEST:,} members")
        numbers += [str(number).zfill(len(ends[1])) for number in span]
    return [f"{found[1]}{number}{found[3]}" for number in numbers]


def expand(document: Document, sections: Iterable[str]) -> None:
    """Replaces the ranges in these sections of hosts, and in all lists of hosts. Raises ClusterFileError."""
    for section in sections:
        _in_keys(document, (section,))
    for service in document.mapping("services"):
        _in_list(document, ("services", service, "on"))
    _in_list(document, GATEWAYS)
    for network in document.mapping(*PROVIDER_NETWORKS):
        _in_list(document, (*PROVIDER_NETWORKS, network, "on"))
        _in_keys(document, (*PROVIDER_NETWORKS, network, "nics"))
        _in_keys(document, (*PROVIDER_NETWORKS, network, "switches"))


def _members(document: Document, text: str, path: Path, *, at_key: bool = False) -> list[str]:
    """Raises ClusterFileError: without its hosts, most other findings would be wrong."""
    try:
        return members(text)
    except ValueError as error:
        raise document.stop(
            Problem("bad-range", path, f"{quoted(text)} {error}", todo=_EXAMPLE, at_key=at_key)
        ) from None


def _in_keys(document: Document, path: Path) -> None:
    hosts = document.mapping(*path)
    written = dict(hosts)
    hosts.clear()
    for key, body in written.items():
        if not is_range(key):
            hosts[key] = body
            continue
        source = (*path, key)
        names = _members(document, key, source, at_key=True)
        columns = {inner: _column(document, text, (*source, *inner), len(names)) for inner, text in _ranges_in(body)}
        for index, name in enumerate(names):
            if name in hosts or name in written:
                todo = "List each node once. A range can leave one out: `cmp[01-06,08-30]`."
                document.find(
                    Problem("duplicate-node", source, f"{quoted(name)} is listed twice", "", todo, at_key=True)
                )
                continue
            hosts[name] = document.copy(body, source, (*path, name))
            for inner, values in columns.items():
                _set(hosts, (name, *inner), values[index])


def _column(document: Document, text: str, path: Path, count: int) -> list[str]:
    """The value for each host."""
    if len(values := _members(document, text, path)) != count:
        what = f"{quoted(text)} has {len(values)} members, but the range of hosts has {count}"
        raise document.stop(Problem("bad-range", path, what, todo="Write one value for each host, in their order."))
    return values


def _ranges_in(value: object, path: Path = ()) -> Iterator[tuple[Path, str]]:
    """The ranges among a host's values. Its own settings are free text."""
    if isinstance(value, str) and is_range(value):
        yield path, value
    elif isinstance(value, dict | list) and path != ("settings",):
        for step, inner in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _ranges_in(inner, (*path, step))


def _set(holder: Any, path: Path, value: str) -> None:
    for step in path[:-1]:
        holder = holder[step]
    holder[path[-1]] = value


def _in_list(document: Document, path: Path) -> None:
    holder, key = document.mapping(*path[:-1]), str(path[-1])
    items = holder[key] if isinstance(holder.get(key), list) else [holder.get(key)]
    if not all(isinstance(item, str) for item in items) or not any(map(is_range, items)):
        return
    written = (*path, "written")  # the new items take the paths of the old ones
    document.copy(items, path, written)
    names: list[str] = []
    for index, item in enumerate(items):
        for name in _members(document, item, (*written, index)):
            names.append(document.copy(name, (*written, index), (*path, len(names))))
    holder[key] = names
