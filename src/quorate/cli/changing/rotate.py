"""`quorate rotate`: replaces passwords, keys and certificates."""

import textwrap
from collections.abc import Mapping
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.changing import effects
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Yes
from quorate.cloud.rotating import choice, procedure
from quorate.credentials.rollover import Stage
from quorate.errors import InputError
from quorate.site import DEFAULT_FILE, Site

Names = Annotated[list[str] | None, typer.Argument(help="Secrets or CAs, such as sql-image.", metavar="[SECRET]...")]
Nodes = Annotated[list[str] | None, typer.Option("--node", help="All that this host has had.", metavar="HOST")]
LEFT = "Only you can change these:"


def rotate(
    names: Names = None,
    nodes: Nodes = None,
    everything: Annotated[bool, typer.Option("--all", help="All secrets, with the CAs.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show the secrets and the effects.")] = False,
    one_stage: Annotated[bool, typer.Option("--one-stage", help="Stop after the next stage.")] = False,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Replace passwords, keys and certificates while the cloud runs.

    Shows the effects, and asks first. The hosts accept old and new secrets until the last of three stages.
    Without arguments, it continues an unfinished rotation.
    """
    site = Site.open(file)
    chosen = choice.choose(site, names or (), nodes or (), everything=everything)
    for name in sorted({*(names or ())} & {*chosen.left}):
        raise InputError(f"Quorate can't replace `{name}`", todo=chosen.left[name])
    rotation = procedure.pending(site, chosen.names)
    if not (rotation.names or nodes):
        raise InputError("no secret is named, and no rotation is unfinished", todo="Name one, or use --node or --all.")
    _show(site, rotation.names)
    _list(LEFT, chosen.left)
    for node in sorted({*(nodes or ())} & {*site.cluster.all_hosts}):
        terminal.note(f"Warning: {node} gets the new secrets. After a break-in, remove or reinstall it first.")
    if nodes and chosen != choice.choose(site, (), (), everything=True):
        terminal.note("After a break-in, use --all: an intruder on a compute node can get further secrets from Nova.")
    if dry_run or not rotation.names:
        return

    def proceed(stage: Stage) -> bool:
        tasks = choice.remarks([each for each in choice.DUE_BEFORE.get(stage, ()) if each in rotation.names])
        _list(f"Before stage {stage}, with the files in {site.folder}:", tasks)
        return not one_stage and (yes or not tasks or typer.confirm("Is that done?"))

    if not yes:
        typer.confirm(f"Begin with stage {rotation.stage} of {len(Stage)}?", abort=True)
    site.require_bmcs()
    done = procedure.run(site, rotation.names, progress(), proceed)
    if done is Stage.REVOKE:
        terminal.out("The rotation is complete. Renew your copies of the state folder.")
        _list(LEFT, chosen.left)
    else:
        terminal.out(f"Stage {done} is complete. The old secrets are still valid. Continue with: quorate rotate")


def _show(site: Site, names: tuple[str, ...]) -> None:
    if not names:
        terminal.out("Quorate has already replaced all that it can.")
        return
    for title, words in {"To replace": names, "To restart or reload": sorted(choice.units(site, names))}.items():
        text = f"{title}: {', '.join(words).replace('.service', '') or 'nothing'}"
        terminal.out(textwrap.fill(text, 110, subsequent_indent="  ", break_on_hyphens=False))
    effects.show(choice.restarts(site, names))
    _list("Other effects:", choice.remarks(names))


def _list(title: str, sentences: Mapping[str, str]) -> None:
    if sentences:
        terminal.out(f"\n{title}")
    for text in dict.fromkeys(sentences.values()):
        terminal.out(f"  {', '.join(name for name, own in sentences.items() if own == text)}: {text}")
