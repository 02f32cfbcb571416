"""Text from the hosts, made safe for a terminal."""

import re

CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f]")


def printable(text: str) -> str:
    """The text with its control characters spelled out, except for tabs and line ends."""
    return CONTROL.sub(lambda found: f"\\x{ord(found[0]):02x}", text)
