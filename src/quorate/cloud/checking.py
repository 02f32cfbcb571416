"""What `check` examines: a cluster file, the files of any cluster, or a running one."""

import asyncio
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime
from functools import cached_property
from pathlib import Path

from quorate.backup import warnings as backup_warnings
from quorate.cloud import check_input, last_survey
from quorate.cluster.facility import Waiver
from quorate.cluster.loading import Loaded
from quorate.errors import InputError
from quorate.hosts import Endpoint, Hosts
from quorate.live.survey import survey
from quorate.progress import Say
from quorate.proof import services, site_findings
from quorate.proof.budget import budgets, with_dependencies
from quorate.proof.check import Examined, examine, failure_of, what_if
from quorate.proof.dependencies import topology
from quorate.proof.dependencies.downtime import Takeover
from quorate.proof.dependencies.fixes import Fix, fixes, helping
from quorate.proof.dependencies.picture import svg
from quorate.proof.evidence import Documents, Evidence, designed, read
from quorate.proof.lint.run import Finding
from quorate.proof.scheduler import Prediction
from quorate.proof.scheduler.changes import Reaction, Verb, change_of, predict_change
from quorate.proof.services import Service
from quorate.proof.unmanaged import Unmanaged, predictions
from quorate.site import DEFAULT_FILE, Site, load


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

    def examined(self, say: Say) -> Examined:
        """Runs the complete check. `say` gets the number of predicted failures."""
        found = examine(
            self.evidence,
            self.services,
            today=_today(),
            objectives=self.objectives,
            waivers=self.waivers,
            more=self.topology.findings() if self.topology else (),
            say=say,
        )
        return replace(found, unmanaged=self.unmanaged)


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


def of_files(paths: list[Path]) -> Subject:
    """From files of any kind. Raises InputError."""
    found = check_input.recognised(paths)
    return of_cluster_file(found) if isinstance(found, Path) else of_documents(found)


def of_cluster_file(path: Path) -> Subject:
    """From the design of a cluster file. Raises InputError."""
    loaded, design = load(path)
    cluster = loaded.cluster
    evidence = read(designed.documents(design, cluster))
    assert evidence.pacemaker, "a design always has a CIB"
    own = services.of_design(design, evidence.pacemaker)
    times = with_dependencies([each for one in own for each in budgets(evidence, one, None)], own)
    takeovers = {each.service: Takeover(each.expected, "the time budget") for each in times if each.failure == "node"}
    graph = Topology(loaded, str(path), topology.study(cluster, design, takeovers=takeovers, today=_today()), takeovers)
    objectives = {name: each.downtime.total_seconds() for name, each in cluster.objectives.items()}
    return Subject(evidence, own, objectives, cluster.waivers, graph, tuple(predictions(cluster, design)))


def of_documents(documents: Documents) -> Subject:
    """From the documents of any cluster. Raises InputError."""
    evidence = read(documents)
    found = services.of_cluster(evidence.pacemaker) if evidence.pacemaker else ()
    return Subject(evidence, found, {})


def live_documents(target: str, file: Path | None) -> Documents:
    """The documents of a running cluster. With a cluster file that has this node, it connects as `apply` does."""
    user, _, host = target.rpartition("@")
    if not host or host.startswith("-"):
        raise InputError(f"`{target[:60]}` isn't a valid host", todo="Write `--live root@HOST`.")
    site = _site_of(host, file)
    if site is not None:
        found = site.enter().run(lambda hosts: survey(hosts, host))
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


@dataclass(frozen=True)
class Aftermath:
    """The effect of a failure: from the dependency graph, from Pacemaker's scheduler, or both for nodes."""

    subject: Subject
    names: list[str]
    parts: tuple[str, ...]
    consequences: list[topology.Consequence] | None

    @cached_property
    def prediction(self) -> Prediction | None:
        """Raises Unpredictable. The consequences are known without the scheduler."""
        evidence = self.subject.evidence
        if not {*self.parts} <= {*evidence.nodes}:
            return None
        return what_if(evidence, self.subject.services, failure_of(evidence, self.names))


def predict(subject: Subject, what: str) -> Aftermath | Reaction:
    """The answer to `--what-if`. For other changes than failures, only the scheduler has one. Raises InputError."""
    evidence, (verb, colon, listed) = subject.evidence, what.partition(":")
    names = [name.strip() for name in listed.split(",") if name.strip()]
    if colon and verb in {*Verb}:
        return predict_change(evidence, subject.services, change_of(evidence, Verb(verb), names))
    if verb != "fail" or not names:
        raise InputError(
            f"`{what[:60]}` isn't a valid failure or change",
            todo="Write `--what-if fail:ctl1` or `--what-if fail:ctl1,ctl2`. "
            "Other changes are `return:NODE`, `standby:NODE`, `move:RESOURCE=NODE` and `maintenance:`.",
        )
    parts = _parts(subject, names)
    consequences = topology.what_if(subject.topology.study, parts) if subject.topology and parts else None
    return Aftermath(subject, names, parts, consequences)


def _parts(subject: Subject, names: list[str]) -> tuple[str, ...]:
    """The named parts of the topology, or none if a name is a Pacemaker resource."""
    if subject.topology is None or all(name in subject.evidence.nodes for name in names):
        return tuple(names) if subject.topology else ()
    pacemaker = subject.evidence.pacemaker
    if pacemaker and any(name in pacemaker.primitives or name in pacemaker.holders for name in names):
        return ()
    return topology.known_parts(names, subject.topology.study.tree)


def draw(subject: Subject, picture: Path) -> None:
    """Writes the topology as an SVG file. Raises InputError."""
    if subject.topology is None:
        raise InputError("only a cluster file has a topology to draw", where="--svg")
    try:
        picture.write_text(svg(subject.topology.file.cluster, subject.topology.study))
    except OSError as error:
        raise InputError(f"can't write the picture: {error.strerror}", where=str(picture)) from None
