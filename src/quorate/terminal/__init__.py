"""The only way to standard output and standard error. Text from hosts, files and users stays text on it.

A name can't move the cursor, change a colour or become an emoji. `ruff` forbids `print` and Rich's console elsewhere.

styled  colours and tables
"""

import json
import re
import sys

CONTROL = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
"""Control characters except tabs and line ends, changes of the writing direction, and bytes that aren't UTF-8."""


def printable(text: str) -> str:
    """The text with those spelled out."""
    return CONTROL.sub(lambda found: found[0].encode("unicode_escape").decode(), text)


def one_line(text: str) -> str:
    """The text with its line ends spelled out, so that it can't imitate further lines of a list."""
    return text.replace("\n", "\\n")


def in_xml(text: str) -> str:
    """Replaces characters that XML 1.0 doesn't allow."""
    return re.sub(r"[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]", "\ufffd", text)


def out(*values: object, sep: str = " ", end: str = "\n") -> None:
    """Prints a result."""
    print(printable(sep.join(map(str, values))), end=end, flush=True)


def out_json(data: object) -> None:
    """Prints a result as JSON."""
    out(json.dumps(data, indent=2))


def note(line: object) -> None:
    """Prints to standard error."""
    print(printable(str(line)), file=sys.stderr, flush=True)


def warn(*sentences: str) -> None:
    """Prints warnings that need action by the operator."""
    for each in sentences:
        note(f"Warning: {each}")
