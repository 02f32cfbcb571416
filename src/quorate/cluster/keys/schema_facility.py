"""The keys of the sections `facility` and `waivers`, as written.

In a list under `power`, `via`, `cooling` and similar keys, any one entry is enough. Under `needs`, all entries are
needed. `all: [...]`, `any: [...]` and `2 of: [...]` override this and can be nested.
"""

import re
from dataclasses import dataclass
from datetime import date
from typing import Annotated

from pydantic import BeforeValidator, Field

from quorate.cluster.facility import Kind, Need
from quorate.cluster.findings import Path, quoted
from quorate.cluster.keys.schema_base import Written
from quorate.cluster.keys.values import Duration, items, kind, text, within, wrong
from quorate.cluster.text import characters

_SO_MANY_OF = re.compile(r"([1-9][0-9]{0,5}) of")
EXAMPLE = "`[a, b]` (any of them), `{all: [a, b]}` or `{2 of: [a, b, c]}`"


@dataclass(frozen=True)
class WrittenNeed:
    """A dependency expression, with the path of each name in it."""

    need: Need
    places: tuple[tuple[Path, str], ...]


def _any_of(value: object) -> WrittenNeed:
    return _expression(value, all_of=False)


def _all_of(value: object) -> WrittenNeed:
    return _expression(value, all_of=True)


def _expression(value: object, *, all_of: bool) -> WrittenNeed:
    places: list[tuple[Path, str]] = []
    need = _need(value, (), places, all_of=all_of)
    return WrittenNeed(need if isinstance(need, Need) else Need(count=1, of=(need,)), tuple(places))


def _need(value: object, path: Path, places: list[tuple[Path, str]], *, all_of: bool) -> Need | str:
    if isinstance(value, str):
        places.append((path, value))
        return value
    if isinstance(value, list) and value:
        of = _entries(value, path, places)
        return Need(count=len(of) if all_of else 1, of=of)
    if isinstance(value, dict) and len(value) == 1:
        ((word, inner),) = value.items()
        if not isinstance(inner, list) or not inner:
            what = f"{quoted(word)} must have a list of names"
            raise wrong("bad-need", what, f"For example {EXAMPLE}.", at=(*path, word))
        of = _entries(inner, (*path, word), places)
        with within(*path, word):
            return Need(count=_count(word, len(of)), of=of)
    given = "an empty list" if value == [] else kind(value)
    what = f"this is {given}, but must be the name of a part or a list of names"
    raise wrong("bad-need", what, f"For example {EXAMPLE}.", at=path)


def _entries(values: list[object], path: Path, places: list[tuple[Path, str]]) -> tuple[str | Need, ...]:
    return tuple(_need(value, (*path, index), places, all_of=False) for index, value in enumerate(values))


def _count(word: str, among: int) -> int:
    if word in ("all", "any"):
        return among if word == "all" else 1
    if not (match := _SO_MANY_OF.fullmatch(word)):
        what = f"{quoted(word)} must be `any`, `all` or a number with `of`"
        raise wrong("bad-need", what, f"For example {EXAMPLE}.", at_key=True)
    if (count := int(match[1])) > among:
        what = f"{quoted(word)} can never be met: only {among} listed"
        raise wrong("bad-need", what, "List more parts, or lower the number.", at_key=True)
    return count


def _day(value: object) -> date:
    written = text(value, "2027-02-01")
    try:
        return date.fromisoformat(written)
    except ValueError:
        raise wrong("bad-date", f"{quoted(written)} is not a date", "For example `2027-02-01`.") from None


def _sentence(value: object) -> str:
    written = text(value, "second switch ordered").rstrip("\n")  # as after `because: >`
    if not characters.visible(written).strip():
        raise wrong("bad-reason", "the reason is empty", "Write why you accept the finding.")
    if characters.CONTROL.search(written):
        raise wrong("bad-reason", "the reason has line breaks or control characters", "Write it as one line of text.")
    return written


def _one_or_more(value: object) -> tuple[str, ...]:
    return items(lambda name: text(name, "sw-n1"), value) or (text(value, "sw-n1"),)


def _tuple(value: object) -> object:
    if value is None:
        return ()
    if not isinstance(value, list):
        raise wrong("wrong-type", f"this is {kind(value)}, but must be a list", "Begin each entry with `- `.")
    return tuple(value)


def _cards(value: object) -> dict[str, tuple[str, ...]]:
    what = "this must be a mapping from network adapters to lists of their interfaces"
    error = wrong("wrong-type", what, "For example `{card-1: [eno1, eno2]}`.")
    if not isinstance(value, dict):
        raise error
    cards = {}
    for card, nics in value.items():
        with within(card):
            if not isinstance(nics, list) or not nics:
                raise error
            cards[card] = items(lambda nic: text(nic, "eno1"), nics)
    return cards


Any = Annotated[WrittenNeed | None, BeforeValidator(_any_of)]
All = Annotated[WrittenNeed | None, BeforeValidator(_all_of)]
Place = Annotated[str | None, BeforeValidator(lambda value: text(value, "north"))]
Cards = Annotated[dict[str, tuple[str, ...]] | None, BeforeValidator(_cards)]


class WrittenPart(Written):
    """One part of the facility."""

    rack: Place = None
    zone: Place = None
    site: Place = None
    power: Any = None
    ups: Any = None
    cooling: Any = None
    via: Any = None
    uplinks: Any = None
    needs: All = None
    mtbf: Duration = None
    mttr: Duration = None


class WrittenPdu(Written):
    """A PDU in a rack."""

    power: Any = None
    needs: All = None
    mtbf: Duration = None
    mttr: Duration = None


class WrittenRack(Written):
    """A rack with its PDUs. `NAME: feed-a` is short for `NAME: {power: feed-a}`."""

    zone: Place = None
    site: Place = None
    pdus: dict[str, WrittenPdu] = Field(default_factory=dict)
    needs: All = None
    mtbf: Duration = None
    mttr: Duration = None


class WrittenFacility(Written):
    """The whole facility."""

    sites: dict[str, WrittenPart] = Field(default_factory=dict)
    zones: dict[str, WrittenPart] = Field(default_factory=dict)
    cooling: dict[str, WrittenPart] = Field(default_factory=dict)
    feeds: dict[str, WrittenPart] = Field(default_factory=dict)
    ups: dict[str, WrittenPart] = Field(default_factory=dict)
    racks: dict[str, WrittenRack] = Field(default_factory=dict)
    switches: dict[str, WrittenPart] = Field(default_factory=dict)
    routers: dict[str, WrittenPart] = Field(default_factory=dict)
    uplinks: dict[str, WrittenPart] = Field(default_factory=dict)
    machines: dict[str, WrittenPart] = Field(default_factory=dict)
    parts: dict[str, WrittenPart] = Field(default_factory=dict)
    goals: dict[str, Any] = Field(default_factory=dict)


SECTIONS: dict[str, Kind] = {
    "sites": Kind.SITE,
    "zones": Kind.ZONE,
    "cooling": Kind.COOLING,
    "feeds": Kind.FEED,
    "ups": Kind.UPS,
    "racks": Kind.RACK,
    "switches": Kind.SWITCH,
    "routers": Kind.ROUTER,
    "uplinks": Kind.UPLINK,
    "machines": Kind.MACHINE,
    "parts": Kind.PART,
}
"""The sections of `facility`, with the kind of part in each."""


class WrittenWaiver(Written):
    """An accepted finding of `quorate check`."""

    finding: Place = None
    where: Annotated[tuple[str, ...] | None, BeforeValidator(_one_or_more)] = None
    because: Annotated[str | None, BeforeValidator(_sentence)] = None
    until: Annotated[date | None, BeforeValidator(_day)] = None


Waivers = Annotated[tuple[WrittenWaiver, ...], BeforeValidator(_tuple)]
