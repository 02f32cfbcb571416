"""Commands that pass their last words to another program, as in `quorate lab run openstack server list -f json`."""

import os
from typing import Any

from typer.core import TyperCommand

FILE = ("-f", "--file")


class Passing(TyperCommand):
    """Options after the program's name belong to that program. The exception is a `--file` with a cluster file."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Inserts the `--` that users would otherwise have to type."""
        own_arguments = sum(each.param_type_name == "argument" for each in self.params) - 1
        own: list[str] = []
        passed: list[str] = []
        while args and args[0] != "--":
            word, *args = args
            option, has_value, value = word.partition("=")
            if option in FILE and (not passed or _is_cluster_file(value or "".join(args[:1]))):
                own, args = ([*own, word], args) if has_value else ([*own, word, *args[:1]], args[1:])
            elif not passed and (word.startswith("-") or own_arguments):
                own.append(word)
                own_arguments -= not word.startswith("-")
            else:
                passed.append(word)
        rest = [*passed, *args[1:]]
        return super().parse_args(ctx, [*own, "--", *rest] if rest else own)


def _is_cluster_file(path: str) -> bool:
    stem, suffix = os.path.splitext(path)  # noqa: PTH122  the text may be no path
    return suffix in (".yaml", ".yml") or os.path.isdir(f"{stem}.quorate")  # noqa: PTH112
