"""`quorate check`: weaknesses of a cluster, the predicted effect of each failure, and the duration of a takeover."""

import asyncio
import enum
import json
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime
from functools import cached_property
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.backup import warnings as backup_warnings
from quorate.cli.checking import check_input, check_output, check_topology, check_why
from quorate.cli.progress import counter
from quorate.cloud import last_survey
from quorate.cluster.facility import Waiver
from quorate.cluster.loading import Loaded
from quorate.errors import InputError
from quorate.hosts import Endpoint, Hosts
from quorate.live.survey import survey
from quorate.proof import services, site_findings
from quorate.proof.budget import budgets, with_dependencies
from quorate.proof.check import Examined, examine, failure_of, what_if
from quorate.proof.dependencies import topology
from quorate.proof.dependencies.downtime import Takeover
from quorate.proof.dependencies.fixes import Fix, fixes, helping
from quorate.proof.dependencies.picture import svg
from quorate.proof.evidence import Documents, Evidence, designed, read
from quorate.proof.lint.run import Finding
from quorate.proof.scheduler.changes import Reaction, Verb, change_of, predict_change
from quorate.proof.services import Service
from quorate.proof.unmanaged import Unmanaged, predictions
from quorate.site import DEFAULT_FILE, Site, load


class Form(enum.StrEnum):
    """How a result is printed."""

    TEXT = "text"
    JSON = "json"
    SARIF = "sarif"


@dataclass(frozen=True)
class Subject:
    """The cluster to check, with its objectives and waivers."""

    evidence: Evidence
    services: tuple[Service, ...]
    objectives: dict[str, float]
    waivers: tuple[Waiver, ...] = ()
    topology: "Topology | None" = None
    """Only for a cluster file: no other input describes power, racks and switches."""
    unmanaged: tuple[Unmanaged, ...] = ()

    def examined(self) -> Examined:
        """Runs the complete check."""
        with counter("Predicting failures") as say:
            return examine(
                self.evidence,
                self.services,
                today=_today(),
                objectives=self.objectives,
                waivers=self.waivers,
                more=self.topology.findings() if self.topology else (),
                say=say,
            )


@dataclass(frozen=True)
class Topology:
    """The results from the dependency graph of a cluster file."""

    file: Loaded
    name: str
    study: topology.Study
    takeovers: dict[str, Takeover]

    @cached_property
    def fixes(self) -> list[Fix]:
        """Changes that reduce downtime, each tested on the model."""
        return fixes(self.file.cluster, self.study, takeovers=self.takeovers, today=_today())

    def findings(self) -> list[Finding]:
        """The weaknesses, each with a fix for this cluster."""
        found = topology.findings(self.study, self.name, self.file.line, helping(self.fixes))
        folder = Path(self.name).with_suffix(".quorate")
        of_backups = backup_warnings.recorded(self.file.cluster, folder)
        of_status = (last_survey.problem(folder, each) for each in (last_survey.FILE, last_survey.POOLS))
        return [*found, *site_findings.findings(self.file, self.name, *of_backups, *of_status)]


def _today() -> date:
    return datetime.now(UTC).date()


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
        old, new = (_subject_of(path).examined() for path in diff)
        difference = check_output.difference(old, new)
        _warn_of_input(old.evidence, new.evidence)
        _warn_if_incomplete(new)
        terminal.out(difference.as_json() if output is Form.JSON else difference)
        raise typer.Exit(_status(replace(new, findings=difference.added), strict))
    subject = _subject(files or [], file, live, cib, corosync, drbd or [], report)
    for warning in subject.topology.file.warnings if subject.topology else ():
        terminal.note(warning)
    if picture is not None:
        _draw(subject, picture)
    if why or what is not None or output is Form.SARIF:
        _warn_of_input(subject.evidence)
    if why:
        terminal.out(check_why.why(subject.evidence, why, on, output))
        return
    if what is not None:
        _what_if(what, subject, output)
        return
    examined = replace(subject.examined(), unmanaged=subject.unmanaged)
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


def _what_if(what: str, subject: Subject, output: Form) -> None:
    """Prints the effect of a failure: from the dependency graph, from Pacemaker's scheduler, or both for nodes.

    For other changes, only the scheduler has a prediction.
    """
    verb, _, listed = what.partition(":")
    if verb in {*Verb} and ":" in what:
        change = change_of(subject.evidence, Verb(verb), _split(listed))
        reaction = predict_change(subject.evidence, subject.services, change)
        terminal.out(
            _reaction_as_json(what, reaction) if output is Form.JSON else _reaction(reaction, subject.evidence)
        )
        return
    names, parts = _names(what), _parts(what, subject)
    consequences = topology.what_if(subject.topology.study, parts) if subject.topology and parts else None
    if consequences and output is Form.TEXT:
        terminal.out(check_topology.consequences(parts, consequences))
    prediction = None
    if {*parts} <= {*subject.evidence.nodes}:
        prediction = what_if(subject.evidence, subject.services, failure_of(subject.evidence, names))
    if output is Form.JSON:
        terminal.out(check_output.what_if_as_json(names, consequences, prediction))
    elif prediction:
        terminal.out(check_output.consequence(prediction, subject.evidence))


def _reaction(reaction: Reaction, evidence: Evidence) -> str:
    return check_output.consequence(reaction.prediction, evidence, str(reaction.change), reaction.notes)


def _reaction_as_json(what: str, reaction: Reaction) -> str:
    """The same fields as for a failure, with the change and its notes."""
    found = json.loads(check_output.what_if_as_json([], None, reaction.prediction))
    return json.dumps({"change": what, **found, "notes": reaction.notes}, indent=2)


def _names(what: str) -> list[str]:
    verb, colon, names = what.partition(":")
    found = _split(names)
    if verb != "fail" or not colon or not found:
        raise InputError(
            f"`{what[:60]}` isn't a valid failure or change",
            todo="Write `--what-if fail:ctl1` or `--what-if fail:ctl1,ctl2`. "
            "Other changes are `return:NODE`, `standby:NODE`, `move:RESOURCE=NODE` and `maintenance:`.",
        )
    return found


def _split(names: str) -> list[str]:
    return [name.strip() for name in names.split(",") if name.strip()]


def _parts(what: str, subject: Subject) -> tuple[str, ...]:
    """The named parts of the topology, or none if a name is a Pacemaker resource."""
    names = _names(what)
    if subject.topology is None or all(name in subject.evidence.nodes for name in names):
        return tuple(names) if subject.topology else ()
    pacemaker = subject.evidence.pacemaker
    if pacemaker and any(name in pacemaker.primitives or name in pacemaker.holders for name in names):
        return ()
    return topology.parse_failures(what, subject.topology.study.tree)


def _draw(subject: Subject, picture: Path) -> None:
    if subject.topology is None:
        raise InputError("only a cluster file has a topology to draw", where="--svg")
    try:
        picture.write_text(svg(subject.topology.file.cluster, subject.topology.study))
    except OSError as error:
        raise InputError(f"can't write the picture: {error.strerror}", where=str(picture)) from None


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
        return _of_recognised(files)
    if live is not None:
        return _of_documents(_live(live, file))
    if report is not None:
        return _of_documents(check_input.report(report))
    if cib or corosync or drbd:
        return _of_documents(check_input.documents(cib, corosync, drbd))
    return _of_file(file or DEFAULT_FILE)


def _subject_of(path: Path) -> Subject:
    """The subject from a file of any kind."""
    return _of_recognised([path])


def _of_recognised(paths: list[Path]) -> Subject:
    found = check_input.recognised(paths)
    return _of_file(found) if isinstance(found, Path) else _of_documents(found)


def _of_file(path: Path) -> Subject:
    loaded, design = load(path)
    cluster = loaded.cluster
    evidence = read(designed.documents(design, cluster))
    assert evidence.pacemaker, "a design always has a CIB"
    subject = Subject(
        evidence,
        services.of_design(design, evidence.pacemaker),
        {name: each.downtime.total_seconds() for name, each in cluster.objectives.items()},
        cluster.waivers,
    )
    times = with_dependencies(
        [each for one in subject.services for each in budgets(evidence, one, None)], subject.services
    )
    takeovers = {each.service: Takeover(each.expected, "the time budget") for each in times if each.failure == "node"}
    found = topology.study(cluster, design, takeovers=takeovers, today=_today())
    outside = tuple(predictions(cluster, design))
    return replace(subject, topology=Topology(loaded, str(path), found, takeovers), unmanaged=outside)


def _of_documents(documents: Documents) -> Subject:
    evidence = read(documents)
    found = services.of_cluster(evidence.pacemaker) if evidence.pacemaker else ()
    return Subject(evidence, found, {})


def _live(target: str, file: Path | None) -> Documents:
    """The documents of a running cluster. With a cluster file that has this node, it connects as `apply` does."""
    user, _, host = target.rpartition("@")
    if not host or host.startswith("-"):
        raise InputError(f"`{target[:60]}` isn't a valid host", todo="Write `--live root@HOST`.")
    site = _site_of(host, file)
    if site is not None:
        hosts = site.enter().hosts()
        found = asyncio.run(_survey(hosts, host))
        return replace(found, notes=(*found.notes, f"{host} is treated as the node of this name in {site.path}"))
    return asyncio.run(_survey(Hosts([Endpoint(host, host, user=user or "root")]), host))


async def _survey(hosts: Hosts, host: str) -> Documents:
    async with hosts:
        return await survey(hosts, host)


def _site_of(host: str, file: Path | None) -> Site | None:
    """The cluster file that has this node: the one from --file, or the default one if its lab exists."""
    if file is None and not DEFAULT_FILE.exists():
        return None
    try:
        site = Site.open(file or DEFAULT_FILE)
    except InputError:
        if file is not None:
            raise
        return None
    known = host in site.cluster.nodes and (file is not None or site.lab.exists())
    return site if known else None
