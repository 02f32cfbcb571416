"""`quorate drill`: inject a fault under load, and check the outage that clients see against the objectives."""

import asyncio
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated, Any

import typer

from quorate import terminal
from quorate.cli import moment
from quorate.cli.site import ClusterFile, Format, Output
from quorate.cli.testing import drill_sequences, drill_table
from quorate.cli.testing.drill_table import Display
from quorate.cluster.findings import suggestion
from quorate.drill import report
from quorate.drill.faults import FAULTS, overlap
from quorate.drill.faults.targets import ALL
from quorate.drill.judgement.verdict import Verdict
from quorate.drill.run import ordering, runner
from quorate.drill.run.ordering import ANY_WORK, Options
from quorate.drill.sequences import campaign
from quorate.drill.sequences.campaign import Attempt
from quorate.drill.sequences.replay import read
from quorate.drill.spec import REPAIR_LIMIT
from quorate.errors import InputError, Refused
from quorate.site import DEFAULT_FILE, Site
from quorate.terminal.styled import Screen


def drill(
    fault: Annotated[
        str,
        typer.Argument(help="The fault to inject; `--list` prints them all.", metavar="[FAULT]", show_default=False),
    ] = "",
    on: Annotated[
        str,
        typer.Option(
            "--on",
            help="The target: active:SERVICE, standby:SERVICE, NODE, NODE:SERVICE, NODE:UNIT, dc, one, minority, "
            "half, majority, all, or a PART of the facility.",
            show_default=False,
        ),
    ] = "",
    file: ClusterFile = DEFAULT_FILE,
    output: Output = Format.TEXT,
    count: Annotated[
        int | None,
        typer.Option(
            "--count", min=1, help="Repeat the drill this many times. With --random: stop after this many drills."
        ),
    ] = None,
    during: Annotated[
        str,
        typer.Option(
            "--during",
            metavar="WORK",
            help=f"In a lab: inject the fault during {', '.join(overlap.WORK)}; with --random also `{ANY_WORK}`.",
            show_default=False,
        ),
    ] = "",
    one_out: Annotated[
        bool, typer.Option("--one-out", help="In a lab: put a node of the database in standby before the fault.")
    ] = False,
    probe: Annotated[str, typer.Option("--probe", help="The services to probe: SERVICE,...", show_default="all")] = "",
    rate: Annotated[
        str, typer.Option("--rate", help="Operations per second: SERVICE=RATE,... or one RATE for all.")
    ] = "",
    quick: Annotated[
        bool, typer.Option("--quick", help="Skip the comparison of replicas, which needs a switchover.")
    ] = False,
    patience: Annotated[
        float, typer.Option("--patience", min=1, help="Seconds to wait until the cluster is ready again.")
    ] = REPAIR_LIMIT,
    everything: Annotated[
        bool, typer.Option("--all", help="Run every fault that the site supports, or FAULT on all its usual targets.")
    ] = False,
    chance: Annotated[
        bool, typer.Option("--random", help="Run random drills one after another until one fails.")
    ] = False,
    span: Annotated[
        str, typer.Option("--for", help="With --random: start no new drill after this long, e.g. 30m or 2h.")
    ] = "30m",
    seed: Annotated[
        int | None,
        typer.Option("--seed", min=0, help="With --random: repeat the series of this seed.", show_default="random"),
    ] = None,
    keep_going: Annotated[
        bool, typer.Option("--keep-going", help="With --random: continue after a failed drill.")
    ] = False,
    replay: Annotated[
        Path | None, typer.Option("--replay", metavar="FOLDER", help="Repeat the saved drill or series in this folder.")
    ] = None,
    shrink: Annotated[
        bool, typer.Option("--shrink", help="With --replay: find the shortest part of the series that still fails.")
    ] = False,
    guarded: Annotated[
        bool, typer.Option("--guard", help="Abort the drill at a second failure. Always on for a real cluster.")
    ] = False,
    on_production: Annotated[
        str,
        typer.Option(
            "--on-production",
            metavar="CLUSTER",
            help="Run on the real cluster. Requires its name as confirmation.",
            show_default=False,
        ),
    ] = "",
    servers: Annotated[
        int, typer.Option("--servers", min=0, max=200, help="In a lab: request this many new servers during the fault.")
    ] = 0,
    listing: Annotated[bool, typer.Option("--list", help="Print all faults and exit.")] = False,
    verbose: Annotated[
        bool, typer.Option("--verbose", "-v", help="Also print the timeline and the observations of the report.")
    ] = False,
) -> None:
    """Inject a fault while clients write, and measure the outage and lost writes.

    Exit status 0: all objectives were met. 2: invalid input.
    1: an objective was missed, or the drill could not be completed.
    """
    if listing:
        drill_table.show_faults(Screen(), output)
        raise typer.Exit(0)
    if fault in FAULTS and FAULTS[fault].total_loss and not everything:
        on = on or ALL
    if [bool(on), everything, chance, replay is not None].count(True) != 1 or (
        bool(fault) != bool(on) and not everything
    ):
        raise InputError(
            "name a FAULT and its target (`--on`), or one of `--all`, `--random` and `--replay`",
            todo="`quorate drill --list` prints the faults",
        )
    if shrink and not replay:
        raise InputError("`--shrink` needs a series that failed", todo="name its folder: `--replay FOLDER --shrink`")
    seconds = moment.seconds(span)
    past = read(replay.absolute()) if replay else None
    if fault and fault not in FAULTS:
        raise InputError(
            f"there is no fault `{fault}`", todo=suggestion(fault, FAULTS) or "`quorate drill --list` prints the faults"
        )
    if (during or one_out) and (everything or past):
        raise InputError("`--during` and `--one-out` need a FAULT and its target, or `--random`")
    if during and not (chance and during == ANY_WORK):
        overlap.check_work(during)
    options = Options(
        ordering.names(probe),
        rate,
        thorough=not quick,
        patience=patience,
        guarded=guarded,
        servers=servers,
        during=during,
        one_out=one_out,
    )
    display = Display(output, verbose=verbose)
    chosen = options.fault(fault) if fault else None
    site = Site.open(file)
    if chosen:
        chosen.check_place(site.lab.exists())
    if not site.lab.exists() and on_production != site.cluster.name:
        raise Refused(
            f"{site.cluster.name} has no lab, so the drill would run on the real cluster",
            where=str(file),
            todo=f"Start a lab with `quorate lab up`. To use the real cluster: --on-production {site.cluster.name}",
        )
    site.enter()
    if past:
        kept = drill_sequences.repeat_saved(site, past, options, display, shrink=shrink)
        raise typer.Exit(0 if kept else 1)
    if chance:
        held = drill_sequences.run_random(
            site, options, display, seconds=seconds, seed=seed, keep_going=keep_going, count=count
        )
        kept = campaign.none_failed(held)
    elif everything:
        held = run_all(site, fault, options, display)
        kept = campaign.all_kept(held)
    else:
        verdicts = run_drills(site, fault, on, options, display, count or 1)
        kept = all(verdict.kept for verdict in verdicts)
    if output is Format.JSON and not chance:
        reports = [as_data(each) for each in held] if everything else [report.as_json(each) for each in verdicts]
        terminal.out_json(reports if (count or 1) > 1 or everything else reports[0])
    raise typer.Exit(0 if kept else 1)


def as_data(held: Attempt) -> dict[str, Any]:
    """One drill of a series as JSON data: its report, or the reason why it has none."""
    if held.verdict:
        return report.as_json(held.verdict)
    return {
        "fault": held.fault,
        "on": held.on,
        "result": held.result,
        "kept": False,
        "why": held.why,
        "folder": held.folder,
    }


def run_drills(site: Site, fault: str, on: str, options: Options, display: Display, count: int = 1) -> list[Verdict]:
    """Runs `count` drills one after another and prints each verdict. Raises QuorateError."""

    async def all_of_them() -> list[Verdict]:
        verdicts: list[Verdict] = []
        async with ordering.ordered(site, options, options.fault(fault), on) as ordered:
            async for verdict in runner.repeat(ordered, count, display.progress):
                display.verdict(verdict)
                verdicts.append(verdict)
        return verdicts

    verdicts = asyncio.run(all_of_them())
    drill_table.draw(site, display.console)
    if count > 1:
        report.show_series(verdicts, display.console)
    return verdicts


def run_all(site: Site, fault: str, options: Options, display: Display) -> Sequence[Attempt]:
    """Runs every fault that the site supports, or one, on its usual targets. Prints a table. Raises QuorateError."""

    async def all_of_them() -> list[Attempt]:
        held: list[Attempt] = []
        async with ordering.ordered(site, options) as first:
            programme = campaign.programme([FAULTS[fault]] if fault else FAULTS.values(), first)
            if fault and not programme:
                raise InputError(f"{fault} has no usual target in this cluster", todo="name one with `--on`")
            async for each in campaign.run(first, programme, display.progress):
                display.attempt(each)
                held.append(each)
        return held

    held = asyncio.run(all_of_them())
    drill_table.show_matrix(held, display.console)
    drill_table.draw(site, display.console)
    return held
