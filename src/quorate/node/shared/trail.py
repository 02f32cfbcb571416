"""The audit trail on a controller: its journals, and the form of an entry.

Each is a namespace of journald with its own size. So logins, which anybody can attempt, displace no record of a change.
journald adds the time and the writer's user ID, and only root can change what it has stored.
"""

import json
import re

LOGINS, CHANGES = "quorate-logins", "quorate-changes"
IDENTITY, COMMANDS = "identity-audit", "quorate-audit"
WRITERS = {IDENTITY: "keystone", COMMANDS: "root"}
"""By syslog identifier: the only user whose entries count."""
LONGEST = 300
"""Characters of a value."""


def sockets(journal: str) -> tuple[str, str]:
    """Where to send an entry: that journal, or else the system's. A new host has only the latter."""
    return f"/run/systemd/journal.{journal}/dev-log", "/run/systemd/journal/dev-log"


def entry(event: str, **fields: object) -> str:
    """One line of ASCII, without the empty fields. No value can imitate a field or a line."""
    return " ".join([event, *(f"{name}={_quoted(str(value))}" for name, value in fields.items() if value)])


def _quoted(value: str) -> str:
    text = value[:LONGEST] + "..." * (len(value) > LONGEST)
    return text if re.fullmatch(r"[\w.:/@,-]+", text, re.ASCII) else json.dumps(text).replace("=", r"\u003d")
