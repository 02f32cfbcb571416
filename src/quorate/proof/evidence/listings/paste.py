"""The lines and words of a pasted text, without what terminals, mail and browsers add."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from quorate.proof.evidence.recognition import PROMPT, plain

_DECORATION = re.compile(
    r"#(?!(uname|id|kind|is_dc|ra-version|cluster-name|site-name|health)\b)|```|~~~|\{(code|noformat)"
    r"|crm\(\S+\)\w*#|[\w.-]+:[~/]\S* ?[#$>]( |$)|(sudo )?(crm conf\w* show|pcs config( show)?)$"
)
"""Comments, the marks around code in tickets, prompts, and the commands themselves."""
_WORD = re.compile(r"""(?:[^\s="']++=)?(?:"(?>(?:\\"|[^"]|"(?=\S)){0,9999})"|'[^']*+'(?!\S))|\S+""")
"""Older releases of pcs don't escape a quotation mark within a value.

The group is atomic, because a possessive one matches wrongly in the Python of Debian 12.
"""


@dataclass(frozen=True)
class Line:
    """A line that isn't empty."""

    number: int
    indent: int
    text: str


@dataclass(frozen=True)
class Word:
    """A word as written, with the number of its line."""

    text: str
    line: int

    @property
    def is_pair(self) -> bool:
        """Whether this is `NAME=VALUE`."""
        return re.match(r"""[^\s="']+=""", self.text) is not None

    @property
    def pair(self) -> tuple[str, str]:
        """Its name and its value."""
        name, _, value = self.text.partition("=")
        return name, unquoted(value)


def lines(content: str) -> Iterator[Line]:
    """The lines of the listing itself."""
    for number, written in enumerate(plain(content).split("\n"), start=1):
        text = written.strip()
        if text and not _DECORATION.match(text) and not PROMPT.match(text):
            yield Line(number, len(written[: written.index(text[0])].expandtabs()), text)


def words(found: Iterable[Line]) -> list[Word]:
    """The words in lines. A quoted value may continue on the next one."""
    found = list(found)
    text = "\n".join(line.text for line in found)
    result, index, position = [], 0, 0
    for match in _WORD.finditer(text):
        index, position = index + text.count("\n", position, match.start()), match.start()
        result.append(Word(match[0].replace("\n", " "), found[index].number))
    return result


def unquoted(text: str) -> str:
    """The text without the quotation marks around it."""
    return text[1:-1].replace('\\"', '"') if len(text) > 1 and text[0] == text[-1] in "\"'" else text


def split(found: Iterable[Word], *keywords: str) -> list[list[Word]]:
    """The words before the first keyword, then each keyword with the words after it."""
    parts: list[list[Word]] = [[]]
    for word in found:
        if word.text in keywords:
            parts.append([])
        parts[-1].append(word)
    return parts
