"""Compares `quorate check` with Pacemaker's scheduler on many CIBs, such as the scheduler's own test cases.

    python -m bench.cases pacemaker/cts/scheduler/xml results.jsonl

Each CIB has a process of its own and adds one line of JSON per comparison to the results. A later run continues with
the CIBs that have no line yet. At the end it prints a summary.
"""

import argparse
import contextlib
import copy
import io
import json
import os
import re
import resource
import signal
import subprocess
import tempfile
import threading
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from datetime import date
from pathlib import Path

from bench.verdicts import contradictions
from lxml import etree

from quorate.errors import QuorateError
from quorate.proof import services
from quorate.proof.check import examine
from quorate.proof.evidence import Documents, Evidence, Text, read
from quorate.proof.scheduler import Failure, Running, Scheduler
from quorate.proof.scheduler.coordinator import elect

LIMIT = 60
"""CPU seconds for Quorate and all processes that it starts, for one CIB."""
ROUNDS = 20
"""The maximum number of transitions until a cluster is stable. Some test cases never are."""
ENGINES = ("-docker", "-podman", "-rkt")
"""Endings of Quorate's names for all containers of a bundle, which crm_simulate lacks."""

Element = etree._Element
Places = dict[str, list[str]]
"""By primitive: the node of each instance, and again with a star of each promoted one."""
Found = dict[str, object]


class Broken(Exception):
    """crm_simulate has no result."""


def simulate(document: Path, *options: str) -> Element:
    """One run of crm_simulate."""
    argv = ["crm_simulate", "--xml-file", str(document), *options, "--output-as=xml"]
    done = subprocess.run(argv, capture_output=True)
    try:
        return etree.fromstring(done.stdout)
    except etree.XMLSyntaxError:
        raise Broken(f"crm_simulate ended with {done.returncode}: {done.stderr.decode()[-300:]}") from None


def end_of(document: Path, *options: str) -> Element:
    """The last answer when nothing is left to do. The options, such as a failure, are for the first transition.

    crm_simulate may repeat one transition forever, such as the restart of a resource with changed parameters.
    """
    before: list[dict[str, str]] = []
    for number in range(ROUNDS):
        after = document.with_name(f"{document.stem}-{number}.xml")
        answer = simulate(document, "--simulate", "--save-output", str(after), *options)
        if not after.exists():
            raise Broken("; ".join(str(each.text) for each in answer.iterfind(".//error"))[:300])
        options, document = (), after
        is_stuck = any("Transition failed" in str(each.text) for each in answer.iterfind("status/errors/error"))
        steps = [dict(each.attrib) for each in answer.iterfind("transition/*") if each.tag != "pseudo_action"]
        if is_stuck or steps in ([], before):
            break
        before = steps
    return answer


def places(answer: Element, without: str = "") -> Places:
    """What runs where at the end of an answer, except on one node."""
    found: Places = {}
    for each in answer.iterfind("revised_cluster_status/resources//resource"):
        if each.get("active") == "true" and each.get("orphaned") != "true" and each.get("role") != "Stopped":
            names = [str(node.get("name")) for node in each.iterfind("node") if node.get("name") != without]
            promoted = [f"{name}*" for name in names] if each.get("role") in ("Promoted", "Master") else []
            found.setdefault(re.sub(r":\d+$", "", str(each.get("id"))), []).extend(names + promoted)
    return {id_: sorted(names) for id_, names in found.items() if names}


def predicted(running: Running, without: str = "") -> Places:
    """The same for a prediction."""
    left = running.without([without])
    found = {
        id_: [*nodes, *(f"{name}*" for name in left.promoted.get(id_, ()))]
        for id_, nodes in left.on.items()
        if not id_.endswith(ENGINES)
    }
    return {id_: sorted(names) for id_, names in found.items() if names}


def difference(ours: Places, theirs: Places) -> dict[str, list[list[str]]]:
    """By primitive, where the two differ: its nodes by prediction, and by crm_simulate."""
    ids = sorted(ours.keys() | theirs.keys())
    return {id_: [ours.get(id_, []), theirs.get(id_, [])] for id_ in ids if ours.get(id_) != theirs.get(id_)}


def ends(evidence: Evidence, folder: Path, in_time: Callable[[], None]) -> Found:
    """Compares what runs where after the failure of each node. crm_simulate applies all transitions by itself."""
    assert evidence.pacemaker
    with Scheduler(evidence, services.of_cluster(evidence.pacemaker)) as scheduler:
        before = predicted(scheduler.healthy())
        found = scheduler.predict_all(Failure(name, nodes=frozenset({name})) for name in evidence.nodes)
        in_time()
        unpredicted = {each.name: str(error) for each, error in scheduler.unpredicted}
        cib, document = scheduler.cib(), folder / "start.xml"
        document.write_bytes(etree.tostring(cib))
    differ: Found = {}
    if other := difference(before, places(end_of(document))):
        differ["no failure"] = other
    compared = [each for each in found if not each.stuck and len(evidence.nodes) > 1]
    for each in compared:
        (node,) = each.failure.nodes
        without = copy.deepcopy(cib)
        elect(without, [node])  # crm_simulate doesn't
        document.write_bytes(etree.tostring(without))
        options = ("--quorum", str(int(each.quorate)), "--node-fail", node)
        if other := difference(predicted(each.after, node), places(end_of(document, *options), node)):
            differ[node] = other
    return {"compared": len(compared), "differ": differ, "unpredicted": unpredicted}


def verdicts(evidence: Evidence, *_: object) -> Found:
    """Compares the verdict of each single failure with its actions."""
    assert evidence.pacemaker
    with Scheduler(evidence, services.of_cluster(evidence.pacemaker)) as scheduler:
        found = scheduler.predict_all(scheduler.single_failures())
        return {
            "compared": len(found),
            "differ": [text for each in found for text in contradictions(scheduler, each)],
            "unpredicted": {each.name: str(error) for each, error in scheduler.unpredicted},
        }


def check(evidence: Evidence, *_: object) -> Found:
    """Runs the complete check."""
    assert evidence.pacemaker
    found = examine(evidence, services.of_cluster(evidence.pacemaker), today=date(2026, 1, 1))
    return {"codes": Counter(f"{each.severity} {each.code}" for each in found.findings), "notes": found.notes} | (
        {"incomplete": found.incomplete} if found.incomplete else {}
    )


KINDS: dict[str, Callable[[Evidence, Path, Callable[[], None]], Found]] = {
    "ends": ends,
    "verdicts": verdicts,
    "check": check,
}


def used() -> float:
    """CPU seconds of this process and of all that it has started and that have ended."""
    both = (resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    return sum(each.ru_utime + each.ru_stime for each in both)


def compare(kind: str, path: Path, out: io.TextIOBase) -> None:
    """Writes the line for one CIB. It needs a session of its own, which it ends at the limit."""
    begun, spent, ended = used(), 0.0, threading.Event()

    def say(found: Found) -> None:
        line = {"case": path.stem, "kind": kind, "cpu": round(spent or used() - begun, 1), **found}
        out.write(json.dumps(line) + "\n")
        out.flush()

    def watch() -> None:
        while not ended.wait(0.5):
            if used() - begun > LIMIT:
                say({"timeout": True})
                os.killpg(0, signal.SIGKILL)

    def in_time() -> None:
        nonlocal spent
        spent = used() - begun
        ended.set()

    threading.Thread(target=watch, daemon=True).start()
    with tempfile.TemporaryDirectory(prefix="cases-") as folder:
        try:
            say(KINDS[kind](read(Documents(cib=Text(path.name, path.read_text()))), Path(folder), in_time))
        except (QuorateError, Broken) as error:
            say({"refused" if isinstance(error, QuorateError) else "broken": str(error)})
        except Exception:
            say({"traceback": traceback.format_exc()[-3000:]})


def forked(kind: str, path: Path) -> str:
    """The line for one CIB, from a process that starts with all modules loaded."""
    reader, writer = os.pipe()
    child = os.fork()
    if not child:
        os.setsid()
        with contextlib.suppress(KeyboardInterrupt), os.fdopen(writer, "w") as out:
            compare(kind, path, out)
        os._exit(0)
    os.close(writer)
    with os.fdopen(reader) as stream:
        line = stream.read().strip()
    _, status = os.waitpid(child, 0)
    return line or json.dumps({"case": path.stem, "kind": kind, "traceback": f"the process ended with {status}"})


def in_turn(paths: list[Path]) -> list[Path]:
    """Small CIBs first, in turn from each family of names, such as `bundle-` and `ticket-`."""
    families: dict[str, list[Path]] = {}
    for path in sorted(paths, key=lambda each: each.stat().st_size):
        families.setdefault(re.split(r"[\d_-]", path.stem)[0], []).append(path)
    rows = [(number, path.stat().st_size, path) for family in families.values() for number, path in enumerate(family)]
    return [path for *_, path in sorted(rows)]


def lines(results: Path) -> Iterator[Found]:
    """The last line for each CIB and kind."""
    each = map(json.loads, results.read_text().splitlines() if results.exists() else ())
    yield from {(line["case"], line["kind"]): line for line in each}.values()


def summary(results: Path) -> None:
    """Prints the number of CIBs, and those with a problem."""
    for kind in KINDS:
        found = [each for each in lines(results) if each["kind"] == kind]
        print(f"{kind}: {len(found)} CIBs, {sum(each.get('compared', 0) for each in found)} end states compared")
        for problem in ("traceback", "timeout", "refused", "broken", "incomplete", "unpredicted", "differ"):
            if cases := [str(each["case"]) for each in found if each.get(problem)]:
                print(f"  {problem}: {len(cases)}: {' '.join(cases)}")


def main() -> None:
    """Compares all CIBs that have no line yet."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("folder", type=Path, help="a folder with CIBs")
    parser.add_argument("results", type=Path, help="a file for the results; existing ones stay")
    parser.add_argument("--kind", choices=KINDS, action="append", help="only this comparison")
    parser.add_argument("--again", default="", metavar="CASE,CASE", help="only these CIBs, also if they have a line")
    parser.add_argument("--summary", action="store_true", help="only print the summary")
    options = parser.parse_args()
    again = {*options.again.split(",")} - {""}
    done = {(each["case"], each["kind"]) for each in lines(options.results) if each["case"] not in again}
    paths = [path for path in options.folder.glob("*.xml") if not again or path.stem in again]
    for kind in () if options.summary else options.kind or KINDS:
        for path in in_turn([path for path in paths if (path.stem, kind) not in done]):
            line = forked(kind, path)
            with options.results.open("a") as file:
                file.write(line + "\n")
    summary(options.results)


if __name__ == "__main__":
    main()
