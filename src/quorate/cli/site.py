"""The options `--file`, `--output` and `--yes`, which most commands share."""

import enum
from pathlib import Path
from typing import Annotated

import typer


class Format(enum.StrEnum):
    """How a result is printed."""

    TEXT = "text"
    JSON = "json"


ClusterFile = Annotated[
    Path, typer.Option("--file", "-f", envvar="QUORATE_FILE", help="The cluster file.", show_default=False)
]
Output = Annotated[Format, typer.Option("--output", "-o", help="Output format.")]
Yes = Annotated[bool, typer.Option("--yes", help="Don't ask.")]
