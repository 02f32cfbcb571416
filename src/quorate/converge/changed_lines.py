"""The lines that `apply` would change in files, without secrets.

A host's file may have a secret that the state folder no longer has. So in a file that isn't world-readable, only what
is known to be harmless is shown: sections, names of options, new values without secrets, and old numbers and booleans.
"""

import difflib
import re
import stat
from collections.abc import Callable, Iterable, Iterator, Sequence

from quorate.design.model import Design
from quorate.errors import HostError
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_host
from quorate.hosts.turns import in_turns
from quorate.node.inspection.host import LARGEST_TEXT
from quorate.services.parts import Secret
from quorate.steps.host.files import DIFFERENT, WriteFile
from quorate.steps.step import Planned, View

MASK = "***"
SECTION = re.compile(r"\[[\w:.-]+\]")
OPTION = re.compile(r"([\w.-]+) = (.*)")
SENSITIVE = re.compile(r"pass|secret|key|kek|token|cookie|credential", re.IGNORECASE)
LOGIN = re.compile(r"(?<=://).*@")
HARMLESS = re.compile(r"-?\d{1,5}(\.\d{1,3})?|true|false", re.IGNORECASE)


async def read(
    planned: Iterable[Planned], design: Design, secret: Callable[[str], bytes], view: View, hosts: Hosts
) -> dict[tuple[str | None, str], list[str]]:
    """The changed lines of existing files, by the host and the title of their step."""
    due: dict[str, dict[str, WriteFile]] = {}
    for each in planned:
        if isinstance(each.step, WriteFile) and each.why == DIFFERENT:
            due.setdefault(each.step.host, {})[each.step.path] = each.step
    found: dict[tuple[str | None, str], list[str]] = {}
    designs = design.all_hosts

    async def one(name: str) -> None:
        contents = {file.path: file.content for file in designs[name].files}
        try:
            for path, old in (await inspect_host(hosts, name, Request(texts=frozenset(due[name])))).texts.items():
                step, present = due[name][path], view[name].files[path]
                secrets = [each.spell(secret(each.name)) for each in contents.get(path, ()) if isinstance(each, Secret)]
                is_public = bool(present and present.mode & step.mode & stat.S_IROTH)
                found[name, step.title] = compare(old, step.wanted(view), secrets, is_public=is_public)
        except HostError as error:
            found.update(
                {(name, each.title): [f"  its lines can't be read: {error.what}"] for each in due[name].values()}
            )

    await in_turns(hosts, due, one)
    return found


def compare(old: str, new: bytes, secrets: Sequence[bytes], *, is_public: bool) -> list[str]:
    """Removed lines with `-`, added ones with `+`, and their sections with a blank."""
    if max(len(old), len(new)) >= LARGEST_TEXT or "\0" in old or b"\0" in new or new in secrets:
        return []
    before, after = old.splitlines(), new.decode(errors="replace").splitlines()
    hidden = {line.strip() for each in secrets for line in each.decode(errors="replace").splitlines()} - {""}
    lines = _differences(before, after)
    if secrets or not is_public:
        lines = (
            (sign, _masked(line, sorted(hidden, key=len, reverse=True), is_old=sign == "-")) for sign, line in lines
        )
    return [f"{sign} {line}" for sign, line in lines if line]


def _differences(before: list[str], after: list[str]) -> Iterator[tuple[str, str]]:
    section = ""
    for tag, first, last, begin, end in difflib.SequenceMatcher(None, before, after).get_opcodes():
        if tag == "equal":
            section = next(filter(SECTION.fullmatch, reversed(after[begin:end])), "")
            continue
        yield " ", section
        yield from (("-", line) for line in before[first:last])
        yield from (("+", line) for line in after[begin:end])


def _masked(line: str, secrets: Sequence[str], *, is_old: bool) -> str:
    for each in secrets:
        line = line.replace(each, MASK)
    if not line or SECTION.fullmatch(line):
        return line
    if not (option := OPTION.fullmatch(line)):
        return MASK
    name, value = option.groups()
    is_hidden = SENSITIVE.search(name if is_old else line) or (is_old and not HARMLESS.fullmatch(value))
    return f"{name} = {MASK if is_hidden else LOGIN.sub(f'{MASK}@', value)}"
