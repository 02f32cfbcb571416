"""Characters that an editor doesn't show: special spaces, joiners and soft hyphens.

Text from tickets and web pages has them, and some languages need them. So free text may contain them. Anywhere else
the line looks right, and only a message that names the character helps.
"""

import re
import unicodedata
from collections.abc import Iterator
from dataclasses import replace

from quorate.cluster.findings import Path, Problem

SPACE = re.compile("[\xa0\u1680\u2000-\u200b\u202f\u205f\u3000]")
CONTROL = re.compile("[\0-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff]")
"""Characters that break a line of a report, or reverse the rest of it."""
_BETWEEN_VALUES = re.compile(r"""(?:^|[][{}:,"'-]) *([^\t -~])""")


_WITH_SETTINGS = ("services", "compute-nodes", "compute-groups")


def is_free_text(path: Path) -> bool:
    """Whether a value is the reason of a waiver, or in a service's own settings."""
    return path[:3:2] in (("waivers", "because"), *((each, "settings") for each in _WITH_SETTINGS))


def invisible(text: str) -> str:
    """One invisible character of a text, preferably a control character. Empty if there is none."""
    found = "".join(each for each in text if not each.isprintable() and each not in "\t\n")
    return control[0] if (control := CONTROL.search(found)) else found[:1]


def visible(text: str) -> str:
    """A text without its invisible characters."""
    return "".join(filter(str.isprintable, text))


def named(character: str) -> str:
    """A character in messages: `a no-break space (U+00A0)`."""
    name = unicodedata.name(character, "control character").lower()
    return f"{'an' if name[0] in 'aeio' else 'a'} {name} (U+{ord(character):04X})"


def explained(problem: Problem, character: str) -> Problem:
    """The problem of a key or value with an invisible character."""
    todo = f"Type it again without this character. {problem.todo}".strip()
    return replace(problem, what=f"{problem.what}: it contains {named(character)}", todo=todo)


def between_values(line: str) -> Iterator[int]:
    """The columns of invisible characters in the indentation, or after YAML's punctuation."""
    return (found.start(1) for found in _BETWEEN_VALUES.finditer(line.partition("#")[0]) if invisible(found[1]))


def misplaced(character: str) -> Problem:
    """The problem of such a character."""
    what = f"this is {named(character)}, as web pages and word processors use"
    todo = "Replace it with an ordinary space." if character.isspace() else "Remove it."
    return Problem("not-yaml", (), what, "YAML reads it as a letter.", todo)
