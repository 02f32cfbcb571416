"""`quorate keys`: compare and rotate the keys for Identity's tokens and stored credentials on all hosts."""

from typing import Annotated, Any

import typer
from rich.table import Table

from quorate import terminal
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Format, Output
from quorate.cloud import keys
from quorate.site import DEFAULT_FILE, Site
from quorate.terminal.styled import Screen, red

app = typer.Typer(help="Compare and rotate the keys of the Identity service.", no_args_is_help=True)


Names = Annotated[
    list[str] | None, typer.Argument(help="The key repositories to rotate. Default: all.", metavar="[NAME]...")
]


@app.command()
def show(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Compare the keys on all hosts with the operator's copy, by hash.

    Exit status 0: the keys are the same on all hosts.
    1: at least one host differs.
    """
    found = keys.compare(Site.open(file))
    if output is Format.JSON:
        terminal.out_json(found)
    else:
        console = Screen()
        for each in found:
            console.print(_table(each))
    raise typer.Exit(0 if keys.are_equal(found) else 1)


@app.command()
def rotate(names: Names = None, file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Make the staged key the primary key and stage a new one. All tokens stay valid on all hosts."""
    done = keys.rotate(Site.open(file), names or (), progress(quiet=output is Format.JSON))
    if output is Format.JSON:
        terminal.out_json(done)
        return
    for each in done:
        what = "completed an interrupted rotation" if each["resumed"] else "rotated"
        terminal.out(f"{each['name']}: {what}; key {each['primary']} is the primary key on {', '.join(each['hosts'])}")


@app.command()
def revoke(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Replace all keys for tokens at once, because one may have leaked. Every user has to log in again."""
    done = keys.revoke(Site.open(file), progress(quiet=output is Format.JSON))
    if output is Format.JSON:
        terminal.out_json(done)
    else:
        terminal.out(f"{done['name']}: all keys are new on {', '.join(done['hosts'])}. Every user has to log in again.")


def _table(found: dict[str, Any]) -> Table:
    table = Table("Key", "Use", "SHA-256", "Operator", "Hosts", box=None, title=f"{found['name']}: {found['path']}")
    for key in found["keys"]:
        operator = "yes" if key["operator"] else red("no")
        everywhere = len(key["hosts"]) == len(found["hosts"])
        hosts = ", ".join(key["hosts"]) or "none"
        shown = hosts if everywhere and key["operator"] else red(hosts)
        table.add_row(str(key["number"]), key["use"], key["hash"], operator, shown)
    return table
