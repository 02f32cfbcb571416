"""The properties with which a server's owner controls its recovery."""

from collections.abc import Mapping

OPT_OUT, PRIORITY = "quorate:evacuate", "quorate:priority"
OPTED_OUT = "opted out"
"""The reason in reports."""


def has_opted_out(properties: Mapping[str, str]) -> bool:
    """Whether the server stays down after a failure."""
    return properties.get(OPT_OUT, "").strip().lower() in ("no", "false", "off", "0")


def priority(properties: Mapping[str, str]) -> int:
    """Higher ones move first."""
    try:
        return int(properties.get(PRIORITY, 0))
    except ValueError:
        return 0
