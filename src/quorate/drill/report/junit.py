"""JUnit XML. Each drill is a test case: `broken` is a failure, `refused` is skipped, `stopped` is an error. Pure.

The attributes are those that Jenkins and GitLab read.
"""

from collections.abc import Sequence
from datetime import UTC, datetime

from lxml import etree

from quorate.drill.report.model import Report, Result, Service
from quorate.drill.report.wording import active_nodes, downtime, failed, latencies
from quorate.terminal import in_xml

_ELEMENTS = {Result.BROKEN: "failure", Result.REFUSED: "skipped", Result.STOPPED: "error"}


def xml(reports: Sequence[Report]) -> bytes:
    """The content of the file."""
    counts = {result: sum(report.result is result for report in reports) for result in Result}
    suite = etree.Element(
        "testsuite",
        name="quorate drills",
        tests=str(len(reports)),
        failures=str(counts[Result.BROKEN]),
        errors=str(counts[Result.STOPPED]),
        skipped=str(counts[Result.REFUSED]),
        time=f"{sum(report.seconds for report in reports):.3f}",
    )
    for report in reports:
        _case(suite, report)
    root = etree.Element("testsuites")
    root.append(suite)
    return etree.tostring(root, xml_declaration=True, encoding="UTF-8", pretty_print=True)


def _case(suite: etree._Element, report: Report) -> None:
    name = _name(report)
    case = etree.SubElement(
        suite,
        "testcase",
        classname=in_xml(".".join(word for word in ("quorate", report.cluster, report.fault) if word)),
        name=in_xml(f"{name} ({report.run})" if report.run else name),
        time=f"{report.seconds:.3f}",
    )
    if report.injected is not None:
        case.set("timestamp", datetime.fromtimestamp(report.injected, UTC).isoformat(timespec="seconds"))
    if element := _ELEMENTS.get(report.result):
        sentences = report.broken or [report.why or str(report.result)]
        wrong = etree.SubElement(case, element, message=in_xml(sentences[0]))
        if element != "skipped":
            wrong.set("type", str(report.result))
        wrong.text = in_xml("\n".join(f"{sentence}." for sentence in sentences))
    if report.services:
        out = etree.SubElement(case, "system-out")
        lines = (
            f"{name}: {active_nodes(part)}; downtime {downtime(part)}; {_ledger(part)}{latencies(part)}; "
            f"{'kept' if part.kept else 'broken'}"
            for name, part in report.services.items()
        )
        out.text = in_xml("\n".join(lines))


def _name(report: Report) -> str:
    """`kill on active:database: ctl1`. CI servers know a test case by its name, so this form stays."""
    nodes = " and ".join(report.nodes)
    same = nodes in ("", report.on) or ",".join(report.nodes) == report.on
    return f"{report.fault} on {report.on}{'' if same else f': {nodes}'}"


def _ledger(part: Service) -> str:
    """The counts of the ledger; empty for an address."""
    if not part.writes:
        return ""
    return f"failed {failed([part])}; lost {part.lost}; duplicated {part.duplicated}; out of order {part.disordered}; "
