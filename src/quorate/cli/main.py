"""The entry point of `quorate`. Only this module turns errors into messages and exit statuses."""

import gc
import importlib
import os
import sys
import warnings
from typing import Annotated

import typer

from quorate import __version__, terminal
from quorate.cli import outline
from quorate.cli.signals import end_like_ctrl_c
from quorate.ending import INTERRUPTED, announced
from quorate.errors import QuorateError
from quorate.terminal.styled import Screen, red

MODULES = {
    "discover": "files.discover",
    "init": "files.cluster",
    "show": "files.cluster",
    "schema": "files.cluster",
    "check": "checking.check",
    "explain": "checking.explain",
    "plan": "changing.converge",
    "apply": "changing.converge",
    "status": "watching.status",
    "audit": "watching.audit",
    "logs": "watching.logs",
    "serve": "watching.monitoring",
    "monitoring": "watching.monitoring",
    "maintain": "changing.routine",
    "move": "changing.routine",
    "restart": "changing.routine",
    "upgrade": "changing.upgrade",
    "packages": "files.packages",
    "verify": "testing.verify",
    "recover": "changing.recover",
    "clean": "changing.clean",
    "drill": "testing.drill",
    "demo": "testing.demo",
    "lab": "testing.lab",
    "keys": "changing.keys",
    "rotate": "changing.rotate",
    "backup": "backups.backup",
    "restore": "backups.restore",
    "report": "testing.report",
    "examples": "files.examples",
}
"""The module of this package that implements each command: as a function of its name, or with subcommands as `app`."""


def commands(wanted: str = "") -> typer.Typer:
    """The command line: all of it, or for a known command only its own module, as importing all takes a second.

    For anything else, such as `--help`, the commands are only listed (`outline`).
    """
    known = wanted in MODULES or wanted == "version"
    app = typer.Typer(
        help="Build a highly available OpenStack control plane from one cluster file, and test its failover.",
        no_args_is_help=True,
        add_completion=not known or _is_completion(),
        pretty_exceptions_enable=False,
    )
    app.callback()(_options)
    if wanted and not known:
        outline.register(app)
        return app
    for name in [wanted] if wanted in MODULES else [] if known else MODULES:
        module = importlib.import_module(f"quorate.cli.{MODULES[name]}")
        if hasattr(module, "app"):
            app.add_typer(module.app, name=name)
        else:
            app.command()(getattr(module, name))
    app.command()(version)
    return app


def _print_version(wanted: bool) -> None:
    if wanted:
        terminal.out(f"quorate {__version__}")
        raise typer.Exit


def _options(
    _: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version.")
    ] = False,
) -> None:
    pass


def version() -> None:
    """Print the version."""
    terminal.out(__version__)


def _is_completion() -> bool:
    return "_QUORATE_COMPLETE" in os.environ


def _wanted() -> str:
    """The command on the command line, or on the one that a shell wants to complete. `--help` if there is none."""
    words = sys.argv[1:]
    if _is_completion():  # bash has its words in COMP_WORDS, other shells in typer's own variable
        line = os.environ.get("COMP_WORDS") or os.environ.get("_TYPER_COMPLETE_ARGS") or ""
        words = line.split()[1:]
    return next((word for word in words if not word.startswith("-")), "--help")


def _loaded() -> typer.Typer:
    """The commands. Their modules leave nearly no garbage, so collections would only delay the start and the exit."""
    gc.disable()
    try:
        return commands(_wanted())
    finally:
        if not gc.get_freeze_count():
            gc.freeze()
        gc.enable()


@announced()
def main() -> None:
    """Runs a command; exit status 2 for bad input, 1 for failure, 130 when interrupted."""
    end_like_ctrl_c()
    if not sys.warnoptions:
        warnings.simplefilter("ignore")  # they are for programmers: -W or PYTHONWARNINGS shows them
    try:
        _loaded()()
    except QuorateError as error:
        show(error)
        sys.exit(error.exit_status)
    except PermissionError as error:  # files that root created next to the cluster file belong to root
        show(QuorateError("permission denied", where=error.filename or "", todo="run the same command as root (sudo)"))
        sys.exit(QuorateError.exit_status)
    except SystemExit as ended:
        if ended.code == INTERRUPTED:  # typer exits so after Ctrl-C, without a message
            _show_interrupted()
        raise
    except ValueError as error:
        if "KeyboardInterrupt" not in str(error):  # pydantic's serializers turn Ctrl-C into an error of their own
            raise
        _show_interrupted()
        sys.exit(INTERRUPTED)


def _show_interrupted() -> None:
    terminal.note("Interrupted. Commands on the hosts may still finish. Run it again to continue.")


def show(error: QuorateError) -> None:
    """Prints an error: location and problem, then the consequence and the remedy."""
    Screen(stderr=True).print(red("Error:"), str(error))
    if error.means:
        terminal.note(f"  This means: {error.means}")
    if error.todo:
        terminal.note(f"  To do: {error.todo}")
