"""`quorate check`: weaknesses of a cluster, the predicted effect of each failure, and the duration of a takeover."""

import enum
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.checking import check_output, check_topology, check_why
from quorate.cli.progress import counter
from quorate.cloud import check_input, checking
from quorate.cloud.checking import Subject
from quorate.errors import InputError
from quorate.proof.check import Examined
from quorate.proof.evidence import Evidence
from quorate.proof.scheduler.changes import Reaction
from quorate.site import DEFAULT_FILE


class Form(enum.StrEnum):
    """How a result is printed."""

    TEXT = "text"
    JSON = "json"
    SARIF = "sarif"


def check(
    files: Annotated[
        list[Path] | None,
        typer.Argument(metavar="[FILE]...", help="Files, folders or archives of any kind, of one cluster."),
    ] = None,
    file: Annotated[
        Path | None,
        typer.Option("--file", "-f", envvar="QUORATE_FILE", help="Check the design of this cluster file."),
    ] = None,
    live: Annotated[
        str | None, typer.Option(metavar="USER@HOST", help="Check a running cluster: read it from this node over SSH.")
    ] = None,
    cib: Annotated[Path | None, typer.Option(help="Check a CIB: the output of `cibadmin --query`.")] = None,
    corosync: Annotated[Path | None, typer.Option(help="The corosync.conf of the same cluster.")] = None,
    drbd: Annotated[
        list[Path] | None, typer.Option(help="DRBD's files or folder, or the output of `drbdadm dump`. Repeatable.")
    ] = None,
    report: Annotated[Path | None, typer.Option(help="Check a report of another tool: an archive or a folder.")] = None,
    what: Annotated[
        str | None,
        typer.Option(
            "--what-if",
            metavar="VERB:A,B",
            help="Print only what happens after fail:A,B or return:NODE (after its failure), standby:NODE, "
            "move:RESOURCE=NODE or maintenance:[NAME].",
        ),
    ] = None,
    why: Annotated[
        str | None,
        typer.Option(metavar="RESOURCE", help="Print only why this resource runs where it does, or is stopped."),
    ] = None,
    on: Annotated[str | None, typer.Option(metavar="NODE", help="With --why: only for this node.")] = None,
    diff: Annotated[
        tuple[Path, Path] | None,
        typer.Option(metavar="OLD NEW", help="Compare the results of two cluster files, CIBs or archives."),
    ] = None,
    picture: Annotated[
        Path | None, typer.Option("--svg", metavar="FILE", help="Draw the topology to this file, with findings in red.")
    ] = None,
    output: Annotated[
        Form, typer.Option("--output", "-o", help="Output format. SARIF is for code review tools.")
    ] = Form.TEXT,
    strict: Annotated[bool, typer.Option("--strict", help="Exit with status 1 for warnings too.")] = False,
) -> None:
    """Find weaknesses of a cluster and predict the effect of each failure. Changes nothing.

    Exit status 0: no errors. 2: invalid input. 1: errors, such as a single
    point of failure or a missed objective, or Pacemaker's scheduler is missing.
    With --diff, only new ones count.
    """
    if (on and not why) or (why and (diff or what is not None)):
        todo = "Use `--why RESOURCE`, with or without `--on NODE`."
        raise InputError("--on needs --why, which can't be combined with --diff or --what-if", todo=todo)
    if output is Form.SARIF and (diff or what is not None):
        raise InputError("only a complete check has SARIF output", where="--output sarif", todo="Use `--output json`.")
    if diff:
        old, new = (_examined(checking.of_files([path])) for path in diff)
        difference = check_output.difference(old, new)
        _warn_of_input(old.evidence, new.evidence)
        _warn_if_incomplete(new)
        terminal.out(difference.as_json() if output is Form.JSON else difference)
        raise typer.Exit(_status(replace(new, findings=difference.added), strict))
    subject = _subject(files or [], file, live, cib, corosync, drbd or [], report)
    for warning in subject.topology.file.warnings if subject.topology else ():
        terminal.note(warning)
    if picture is not None:
        checking.draw(subject, picture)
    if why or what is not None or output is Form.SARIF:
        _warn_of_input(subject.evidence)
    if why:
        terminal.out(check_why.why(subject.evidence, why, on, output))
        return
    if what is not None:
        _what_if(what, subject, output)
        return
    examined = _examined(subject)
    if output is not Form.TEXT:
        _warn_if_incomplete(examined)
    match output:
        case Form.JSON:
            more = check_topology.as_data(subject.topology.study, subject.topology.fixes) if subject.topology else None
            terminal.out(check_output.as_json(examined, more))
        case Form.SARIF:
            terminal.out(check_output.as_sarif(examined))
        case Form.TEXT:
            check_output.show(examined)
            if subject.topology:
                check_topology.show(subject.topology.study, subject.topology.fixes)
            terminal.out(f"\n{check_output.verdict(examined)}")
    raise typer.Exit(_status(examined, strict))


def _examined(subject: Subject) -> Examined:
    with counter("Predicting failures") as say:
        return subject.examined(say)


def _what_if(what: str, subject: Subject, output: Form) -> None:
    found, evidence = checking.predict(subject, what), subject.evidence
    if isinstance(found, Reaction) and output is Form.JSON:
        data = check_output.what_if_as_data([], None, found.prediction)
        terminal.out_json({"change": what, **data, "notes": found.notes})
    elif isinstance(found, Reaction):
        terminal.out(check_output.consequence(found.prediction, evidence, str(found.change), found.notes))
    elif output is Form.JSON:
        terminal.out_json(check_output.what_if_as_data(found.names, found.consequences, found.prediction))
    else:
        if found.consequences:
            terminal.out(check_topology.consequences(found.parts, found.consequences))
        if found.prediction:
            terminal.out(check_output.consequence(found.prediction, evidence))


def _warn_of_input(*inputs: Evidence) -> None:
    """For output without notes: names what wasn't understood."""
    for note in (note for each in inputs for note in each.notes):
        terminal.note(f"Note: {note}.")


def _warn_if_incomplete(examined: Examined) -> None:
    """For output without a line about it: says why nothing was predicted."""
    if examined.incomplete:
        terminal.note(f"Incomplete: {examined.incomplete}")


def _status(examined: Examined, strict: bool) -> int:
    return 1 if examined.errors or examined.incomplete or (strict and examined.findings) else 0


def _subject(
    files: list[Path],
    file: Path | None,
    live: str | None,
    cib: Path | None,
    corosync: Path | None,
    drbd: list[Path],
    report: Path | None,
) -> Subject:
    inputs = [option for option in (files, live, report, cib or corosync or drbd) if option]
    if len(inputs) > 1:
        raise InputError(
            "more than one input is named",
            todo="Use only one: files without an option, or --live, or --report, or --cib with --corosync and --drbd.",
        )
    if files:
        return checking.of_files(files)
    if live is not None:
        return checking.of_documents(checking.live_documents(live, file))
    if report is not None:
        return checking.of_documents(check_input.report(report))
    if cib or corosync or drbd:
        return checking.of_documents(check_input.documents(cib, corosync, drbd))
    return checking.of_cluster_file(file or DEFAULT_FILE)
