"""A verdict is `kept` only if everything was shown: each flaw alone must break it."""

import dataclasses
import io
import json
from typing import Any

import pytest

from quorate.drill import report
from quorate.drill.audit.audit import Audit
from quorate.drill.audit.crashes import Crash, Kind
from quorate.drill.audit.fencing import PowerRequest
from quorate.drill.audit.phases import Phase
from quorate.drill.audit.primaries import Overlap, Reign
from quorate.drill.clients.holders import Contest, Holder
from quorate.drill.clients.ledger import Ledger
from quorate.drill.clients.outage import Clients, Gap, Latency, Outage
from quorate.drill.judgement.durability import NO_DATA, Holding
from quorate.drill.judgement.replicas import Verify
from quorate.drill.judgement.verdict import Promise, ServiceResult, Verdict
from quorate.terminal.styled import Screen

LEDGER = Ledger(5000, 2000, 3, 13, lost=(), never_sent=(), undecided=())
CLIENTS = Clients(
    rate=200,
    outcomes={"acknowledged": 5000, "refused": 2000, "unknown": 16},
    complete=True,
    probe_lag=0.002,
    outage=Outage(Gap(999.9, 1010.0, 10.1), 0.02, ()),
    latency_before=Latency(1000, 0.004, 0.02),
    latency_after=Latency(4000, 0.005, 0.03),
)
DATABASE = ServiceResult(
    service="database",
    what="rows",
    before="ctl1",
    after="ctl2",
    volume="database",
    promise=Promise(30.0, 0),
    clients=CLIENTS,
    holding=Holding(("ctl1", "ctl2"), {"ctl1": LEDGER, "ctl2": LEDGER}, Verify("database", 0, 7.0)),
    phases=(Phase("promoted", None),),
)
IDENTITY = dataclasses.replace(
    DATABASE, service="identity", what="groups", volume=None, holding=Holding((), {"ctl3": LEDGER}, None), phases=()
)
ADDRESS = dataclasses.replace(
    DATABASE,
    service="database-address",
    what="connections",
    volume=None,
    promise=Promise(None, 0),
    holding=NO_DATA,
    phases=(),
    writes=False,
)
GOOD = Verdict(
    fault="power-loss",
    on="active:database",
    nodes=("ctl1",),
    target="database",
    injected=1000.0,
    fences=("ctl1",),
    may_fence=("ctl1",),
    thorough=True,
    services={"database": DATABASE, "identity": IDENTITY, "database-address": ADDRESS},
    audit=Audit(
        phases=(Phase("noticed", 1.5, "ctl2", "[TOTEM ] A processor failed"),),
        fenced={"ctl1": (PowerRequest(1002.0, "10.29.0.12", "on"),)},
        reigns={"database": (Reign("ctl1", 1000.0, 1000.1), Reign("ctl2", 1006.0, 1100.0))},
        overlaps=(),
        journals_unread={},
        leftovers=(),
        crashes=(Crash("ctl1", Kind.PANIC, 1000.2, "Kernel panic - not syncing", 1, expected=True),),
        holders={"database-address": (Holder("02:51:00:00:01:00", 990.0, 1000.1, 40),)},
        contests=(Contest("front-address", ("02:51:00:00:01:00", "02:51:00:00:09:00"), 1003.0, 1.5, 6, expected=True),),
        unasked={"front-address": "no raw socket"},
    ),
    problems=(),
    seconds=80.0,
    folder="/site/drills/one",
    healed_after=41.0,
    time_to_ready=19.4,
)


def with_flaw(path: str, value: object) -> Verdict:
    """The good verdict with one field, however deep, changed."""

    def changed(whole: Any, names: list[str]) -> Any:
        name, *rest = names
        if isinstance(whole, dict):
            return {**whole, name: changed(whole[name], rest)}
        return dataclasses.replace(whole, **{name: changed(getattr(whole, name), rest) if rest else value})

    verdict: Verdict = changed(GOOD, path.split("."))
    return verdict


def test_a_drill_without_flaws_is_kept() -> None:
    assert GOOD.broken == []
    assert GOOD.kept


@pytest.mark.parametrize(
    ("path", "value", "says"),
    [
        ("services.database.clients.outage", None, "the downtime can't be measured"),
        ("services.database.clients.outage.gap", Gap(999.9, None, 4.0), "until the probe ended"),
        (
            "services.database.clients.outage.others",
            (Gap(1040.0, None, 4.0),),
            "no answer to clients for 4.0 s, until the probe",
        ),
        ("services.database.clients.outage.gap", Gap(999.9, 1030.1, 30.2), "isn't within the objective of 30 s"),
        ("services.database.clients.outage.gap", Gap(999.9, 1029.89, 29.99), "isn't within the objective of 30 s"),
        ("services.database.clients.complete", False, "the probe ended early"),
        ("services.database.holding.ledgers", {"ctl1": LEDGER}, "ctl2 could not be searched"),
        ("services.database.holding.ledgers", {}, "database: the data could not be searched for acknowledged rows"),
        (
            "services.database.holding.ledgers",
            {"ctl1": LEDGER, "ctl2": dataclasses.replace(LEDGER, lost=(7,))},
            "1 acknowledged rows are lost on ctl2: 7",
        ),
        (
            "services.database.holding.ledgers",
            {"ctl1": dataclasses.replace(LEDGER, never_sent=(9,)), "ctl2": LEDGER},
            "1 rows are on ctl1, but were refused or never sent: 9",
        ),
        (
            "services.database.holding.ledgers",
            {"ctl1": dataclasses.replace(LEDGER, duplicated=(9, 12)), "ctl2": LEDGER},
            "2 rows are duplicated on ctl1: 9, 12",
        ),
        (
            "services.database.holding.ledgers",
            {"ctl1": LEDGER, "ctl2": dataclasses.replace(LEDGER, disordered=(9,))},
            "1 rows are out of order on ctl2: 9",
        ),
        (
            "services.database.holding.ledgers",
            {"ctl1": LEDGER, "ctl2": dataclasses.replace(LEDGER, wrong=("the bank's total is 5, and was 4",))},
            "on ctl2, the bank's total is 5, and was 4",
        ),
        ("services.database.clients.stale", (9,), "1 operations missed an earlier acknowledged write: 9"),
        ("services.database.holding.verify", None, "not compared"),
        ("services.database.holding.verify", Verify("database", 4, 7.0), "differ in 4 KiB"),
        ("audit.fenced", {}, "was not fenced"),
        ("audit.fenced", {**GOOD.audit.fenced, "ctl3": ()}, "ctl3 was fenced"),
        ("audit.overlaps", (Overlap("database", ("ctl1", "ctl2"), 1005.0, 0.2),), "two primaries of database"),
        ("audit.reigns", {"database": (Reign("ctl1", 1000.0, 1000.1),)}, "don't show how ctl2 became primary"),
        ("audit.journals_unread", {"ctl1": "no answer"}, "a second primary can't be ruled out"),
        ("audit.leftovers", ("cli-prefer-database-volume",), "cli-prefer-database-volume"),
        ("audit.remains", ("ctl1 is still in standby",), "ctl1 is still in standby"),
        (
            "audit.crashes",
            (Crash("ctl2", Kind.MEMORY, 1004.0, "Killed process 7 (mariadbd)", 1, expected=False),),
            "out of memory on ctl2, after 4.0 s: Killed process 7",
        ),
        (
            "audit.contests",
            (Contest("database-address", ("02:51:00:00:01:00", "02:51:00:00:02:00"), 1003.0, 1.5, 6),),
            "two hosts used database-address at once for 1.5 s: 02:51:00:00:01:00 and 02:51:00:00:02:00",
        ),
        ("services.database-address.clients.complete", False, "database-address: the probe ended early"),
        ("services.database-address.clients.outage.others", (Gap(1040.0, None, 4.0),), "until the probe ended"),
        ("services.database-address.clients.outage.gap", Gap(999.9, None, 4.0), "until the probe ended"),
        ("services.identity.clients.complete", False, "identity: the probe ended early"),
        ("services.identity.holding.ledgers", {}, "identity: the data could not be searched for acknowledged groups"),
        ("problems", ("the cluster was not ready again",), "not ready again"),
    ],
)
def test_each_flaw_alone_breaks_it(path: str, value: object, says: str) -> None:
    verdict = with_flaw(path, value)
    assert not verdict.kept
    (sentence, *_) = verdict.broken
    assert says in sentence


def test_unnecessary_fencing_breaks_the_drill() -> None:
    killed = dataclasses.replace(GOOD, fault="kill", fences=(), may_fence=())
    assert killed.broken == ["ctl1 was fenced unnecessarily"]
    assert dataclasses.replace(killed, audit=dataclasses.replace(GOOD.audit, fenced={})).kept
    assert dataclasses.replace(killed, may_fence=("ctl1", "ctl2", "ctl3")).kept


def test_a_service_without_an_active_node_needs_no_new_primary() -> None:
    nobody = dataclasses.replace(GOOD, services={"database": dataclasses.replace(DATABASE, after=None)})
    assert not any("became primary" in sentence for sentence in nobody.broken)


def test_a_quick_drill_ignores_the_other_replica() -> None:
    one_side = Holding(("ctl1", "ctl2"), {"ctl2": LEDGER}, None)
    quick = dataclasses.replace(
        GOOD, thorough=False, services={"database": dataclasses.replace(DATABASE, holding=one_side)}
    )
    assert quick.kept
    assert not dataclasses.replace(quick, thorough=True).kept


def test_marked_redeliveries_are_allowed() -> None:
    again = {"ctl1": dataclasses.replace(LEDGER, redelivered=3), "ctl2": LEDGER}
    assert with_flaw("services.database.holding.ledgers", again).kept


def test_without_an_objective_for_downtime_no_write_may_be_lost_either() -> None:
    long = with_flaw("services.database.clients.outage.gap", Gap(999.9, 1100.0, 100.1))
    part = dataclasses.replace(long.services["database"], promise=Promise(None, 0))
    assert not long.kept
    assert dataclasses.replace(long, services={"database": part}).kept
    lost = dataclasses.replace(part, holding=Holding((), {"ctl1": dataclasses.replace(LEDGER, lost=(7,))}, None))
    assert not dataclasses.replace(long, services={"database": lost}).kept


@pytest.mark.parametrize("terminal", [True, False])
def test_console_output(terminal: bool) -> None:
    out = io.StringIO()
    report.show(GOOD, Screen(file=out, force_terminal=terminal, width=140, color_system=None), verbose=True)
    text = out.getvalue()
    assert "10.10 ± 0.02 s" in text
    assert "identity" in text
    assert any("promoted" in line and "not seen" in line for line in text.splitlines())
    assert "The cluster was ready again within 19.4 s after the fault was healed (at 41.0 s)." in text
    assert "ctl1 was fenced through its BMC: `on` from 10.29.0.12 after 2.00 s." in text
    assert "kernel panic on ctl1 after 0.20 s, caused by the fault itself" in text
    assert "Host of database-address, from ARP: 02:51:00:00:01:00 until 0.10 s." in text
    assert "Not checked whether two hosts use front-address: no raw socket." in text
    assert "kept" in text


def test_by_default_only_the_verdict_and_its_reasons_are_printed() -> None:
    out, broken = io.StringIO(), with_flaw("services.database.holding.verify", None)
    report.show(broken, Screen(file=out))
    title, *rest, last = out.getvalue().splitlines()
    assert title.endswith(": broken") and last.startswith("The drill took")
    assert rest[len(broken.services) :] == [f"Broken: {each}." for each in broken.broken]


def test_json() -> None:
    broken = with_flaw("services.database.holding.verify", None)
    parsed = json.loads(json.dumps(report.as_json(broken)))
    assert (parsed["schema"], parsed["kept"], parsed["lost"]) == (3, False, 0)
    assert [part["kept"] for part in parsed["services"].values()] == [False, True, True]
    assert [part["writes"] for part in parsed["services"].values()] == [True, True, False]
    assert parsed["services"]["database"]["clients"]["outage"]["gap"]["seconds"] == 10.1
