"""The results of Tempest's tests, as text and as JUnit XML. Pure."""

import enum
from collections.abc import Sequence
from dataclasses import dataclass

from lxml import etree

from quorate.terminal import in_xml


class Outcome(enum.StrEnum):
    """How a test ended."""

    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"
    """By Tempest: the cloud doesn't have the feature."""
    EXCLUDED = "excluded"
    """By `exclusions.txt`."""


@dataclass(frozen=True)
class Result:
    """The result of one test."""

    id: str
    """`MODULE.CLASS.TEST[TAGS]`."""
    outcome: Outcome
    detail: str = ""
    """The traceback, or the reason why it didn't run."""
    seconds: float = 0.0

    @property
    def name(self) -> str:
        """The ID without tags."""
        return self.id.partition("[")[0]

    @property
    def cause(self) -> str:
        """The detail in one line: the message of the last exception."""
        last = self.detail.rpartition("Traceback (most recent call last):\n")[2]
        return " ".join(line for line in last.splitlines() if line and not line.startswith(" "))[:300]


def class_of(test: str) -> str:
    """`MODULE.CLASS` of a test's ID."""
    return test.partition("[")[0].rpartition(".")[0]


def counts(results: Sequence[Result]) -> dict[Outcome, int]:
    """The number of tests with each outcome."""
    return {outcome: sum(each.outcome is outcome for each in results) for outcome in Outcome}


def summary(results: Sequence[Result]) -> str:
    """`85 passed, 0 failed, 6 skipped, 1 excluded`."""
    return ", ".join(f"{count} {outcome}" for outcome, count in counts(results).items())


def junit(results: Sequence[Result]) -> bytes:
    """The content of a JUnit file. Excluded tests count as skipped there."""
    count, root = counts(results), etree.Element("testsuites")
    suite = etree.SubElement(
        root,
        "testsuite",
        name="quorate verify",
        tests=str(len(results)),
        failures=str(count[Outcome.FAILED]),
        errors="0",
        skipped=str(count[Outcome.SKIPPED] + count[Outcome.EXCLUDED]),
        time=f"{sum(each.seconds for each in results):.3f}",
    )
    for each in results:
        group, _, name = each.name.rpartition(".")
        case = etree.SubElement(suite, "testcase", classname=group, name=name, time=f"{each.seconds:.3f}")
        if each.outcome is Outcome.FAILED:
            etree.SubElement(case, "failure", message=in_xml(each.cause)).text = in_xml(each.detail)
        elif each.outcome is not Outcome.PASSED:
            etree.SubElement(case, "skipped", message=in_xml(each.detail))
    return etree.tostring(root, xml_declaration=True, encoding="UTF-8", pretty_print=True)
