"""Moments in the past and durations, as people write them."""

from datetime import UTC, datetime

from quorate.cluster import units
from quorate.errors import InputError

OPTION = "--at"
FORMS = "For example `2027-02-01T03:00Z`, `2027-02-01T04:00+01:00`, or `2027-02-01 04:00` in the zone of this machine."


def parse(text: str, now: datetime) -> datetime:
    """The moment, to the second, in UTC or in the zone that is written or assumed. Raises InputError."""
    written = text.strip()
    if written.upper().endswith(" UTC"):  # as `backup list` prints it
        written = written[:-4] + "Z"
    try:
        found = datetime.fromisoformat(written)
        found = (found if found.tzinfo else found.astimezone()).replace(microsecond=0)
        is_future = found > now
    except (ValueError, OverflowError):
        raise InputError(f"`{text}` isn't a date and a time", where=OPTION, todo=FORMS) from None
    if is_future:
        todo = "Choose a moment in the past. Without a zone, that of this machine is assumed."
        raise InputError(f"{describe(found)} is in the future", where=OPTION, todo=todo)
    return found


def describe(moment: datetime) -> str:
    """The moment in UTC, and in its own zone if that is another."""
    utc = moment.astimezone(UTC).strftime("%Y-%m-%d %H:%M:%S UTC")
    if not moment.utcoffset():
        return utc
    return f"{moment.strftime('%Y-%m-%d %H:%M:%S')} {moment.tzname()} ({utc})"


def seconds(span: str, option: str = "--for", *, may_be_zero: bool = False) -> float:
    """Parses a duration: `30m`, `90s`, `2h`. Raises InputError."""
    try:
        found = 0 if span == "0" else units.duration(span + "in" if span.endswith("m") else span).total_seconds()
    except ValueError:
        found = -1
    if found < 0 or not (found or may_be_zero):
        raise InputError(
            f"`{span}` isn't a valid duration", where=f"{option} {span}", todo="write it as 90s, 30m or 2h"
        )
    return found
