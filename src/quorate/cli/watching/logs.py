"""`quorate logs`: the journals of all hosts as one."""

from typing import Annotated

import typer

from quorate import terminal
from quorate.cli import moment
from quorate.cli.site import ClusterFile, Format, Output
from quorate.cloud import journals
from quorate.site import DEFAULT_FILE, Site


def logs(
    service: Annotated[
        str | None,
        typer.Argument(help="A service, `cluster`, `audit`, or a unit such as `haproxy`.", show_default="all"),
    ] = None,
    since: Annotated[
        str | None,
        typer.Option(metavar="DURATION", help="How far back.", show_default="10min; 1d with --request or audit"),
    ] = None,
    request: Annotated[str, typer.Option(metavar="ID", help="Only lines with this ID, such as req-….")] = "",
    lines: Annotated[int, typer.Option(min=1, max=100_000, help="Only the latest lines.")] = 1000,
    file: ClusterFile = DEFAULT_FILE,
    output: Output = Format.TEXT,
) -> None:
    """Show the journals of all hosts as one, in order of time.

    `audit` shows logins, changes in Identity, and commands that change the cluster.
    Exit status 1 if a host's journal is missing.
    """
    seconds = moment.seconds(since or ("1d" if request or service == journals.AUDIT else "10min"), "--since")
    merged = journals.read(Site.open(file), service, request, seconds, lines)
    if output is Format.JSON:
        terminal.out_json([{**vars(each), "time": each.time.isoformat()} for each in merged.lines])
    else:
        for each in merged.lines:
            text = f"{each.source}: {each.message}".replace("\n", "\n    ")
            terminal.out(f"{each.time:%Y-%m-%dT%H:%M:%S.%f}"[:-3] + f"Z {each.host} {text}")
    if merged.is_cut:
        terminal.note(f"These are the latest {lines} lines. --lines shows more.")
    elif not merged.lines:
        terminal.note("No line matches. --since looks further back.")
    for name, error in merged.unread.items():
        terminal.warn(f"the journal of {name} is missing: {error.what}")
    raise typer.Exit(1 if merged.unread else 0)
