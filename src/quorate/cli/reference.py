"""docs/commands.md, from the help of all commands: `python -m quorate.cli.reference > docs/commands.md`."""

import inspect
from collections.abc import Iterator
from typing import Any

from typer.main import get_command

from quorate import terminal
from quorate.cli.main import commands
from quorate.cli.outline import TASKS

HEAD = """\
# Commands

<!-- Generated: python -m quorate.cli.reference > docs/commands.md -->

`quorate COMMAND --help` prints the same text.
Most commands read a cluster file. Name it with `--file`, or set `QUORATE_FILE`.
The exit status is 0 for success, 1 for a failure, 2 for bad input, and 130 after Ctrl-C.
"""


def page() -> str:
    """The Markdown text."""
    root: Any = get_command(commands())
    parts = [HEAD]
    for task, names in TASKS.items():
        parts += [f"## {task}\n", *(part for name in names for part in _command(name, root.commands[name]))]
    return "\n".join(parts)


def _command(name: str, command: Any) -> Iterator[str]:
    own = [each for each in command.params if not each.hidden]
    arguments = {_argument(each): each for each in own if each.param_type_name == "argument"}
    options = {_option(each): each for each in own if each.param_type_name == "option"}
    yield f"### quorate {name}\n"
    yield f"{inspect.cleandoc(command.help)}\n"
    if arguments:
        yield f"    quorate {name} {' '.join(arguments)}\n"
    if rows := [f"| `{word}` | {_meaning(each)} |\n" for word, each in (arguments | options).items()]:
        yield f"| argument or option | meaning |\n| --- | --- |\n{''.join(rows)}"
    for word, each in getattr(command, "commands", {}).items():
        if not each.hidden:
            yield from _command(f"{name} {word}", each)


def _argument(each: Any) -> str:
    word = (each.metavar or each.name.upper()).strip("[].") + "..." * (each.nargs == -1)
    return word if each.required else f"[{word}]"


def _option(each: Any) -> str:
    value = "" if each.is_flag else f" {each.metavar or each.opts[0].lstrip('-').upper()}"
    return ", ".join((*each.opts, *each.secondary_opts)) + value


def _meaning(each: Any) -> str:
    kind = each.type_descriptor.annotation
    choices = ", ".join(f"`{word}`" for word in getattr(kind, "__members__", {}).values())
    default = each.show_default if isinstance(each.show_default, str) else each.show_default and each.default
    sentences = (each.help, choices and f"One of {choices}.", default and f"Default: {default}.")
    return " ".join(filter(None, sentences)).replace("|", "\\|")


if __name__ == "__main__":
    terminal.out(page(), end="")
