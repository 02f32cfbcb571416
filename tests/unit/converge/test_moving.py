"""A replica that moves to another host: what happens in which order, and that no old copy is taken for current."""

import asyncio
import dataclasses
import re
from typing import Any

import pytest
from lxml import etree

from quorate.cluster.loading import load
from quorate.converge import obstacles
from quorate.converge.plan import differing, steps
from quorate.design import Design, cib, work_out
from quorate.hosts import Result
from quorate.hosts.facts import CommandOutput, DrbdState, HostState, Lvm
from quorate.operations import moving
from quorate.steps.step import Phase
from quorate.steps.storage import volumes
from quorate.steps.storage.replication import Synchronise

from .settled import BLANK, DATA, DESIGN, DONE, FILE, Recorder, lvm, secret, settled

MIGRATED = load(FILE.replace(b"[ctl1, ctl2]}", b"[ctl1, ctl3]}"), "lab.yaml")
OTHER = work_out(MIGRATED)
[VOLUME] = OTHER.volumes
STEPS = steps(OTHER, secret)
PAIR = {"database": frozenset({"ctl1", "ctl2"})}


def side(role: str, peer_role: str, disk: str = "UpToDate") -> DrbdState:
    return DrbdState("Connected", role, peer_role, disk, "UpToDate", None, 0)


def before(active: str = "ctl1") -> dict[str, HostState]:
    """The hosts of a cluster with replicas on ctl1 and ctl2."""
    view = settled()
    roles = {name: "Primary" if name == active else "Secondary" for name in ("ctl1", "ctl2")}
    for name, other in (("ctl1", "ctl2"), ("ctl2", "ctl1")):
        view[name] = dataclasses.replace(view[name], drbd_hosts=PAIR, drbd={0: side(roles[name], roles[other])})
    view["ctl3"] = dataclasses.replace(view["ctl3"], devices={DATA: BLANK}, modules={"drbd": True}, lvm=Lvm())
    return view


def planned(view: dict[str, HostState], phase: Phase | None = None) -> list[tuple[str | None, str]]:
    return [(each.step.host, f"{each.step.title} ({each.why})") for each in differing(STEPS, view, phase)]


def titles(view: dict[str, HostState]) -> list[str]:
    return [title for _, title in planned(view)]


def test_the_new_host_is_prepared_first_and_the_peer_replaced_last() -> None:
    due = planned(before())
    assert not [title for host, title in due if host in ("ctl1", "ctl2") and ".res" in title], "DRBD's file must wait"
    order = [
        "write /etc/drbd.d/database.res",
        "create logical volume",
        "create DRBD metadata",
        "prepare the move of a replica of database",
        "change the cluster's configuration",
        "move a replica of database (from ctl2 to ctl3; until all 1.0 GiB are copied, ctl1 has the only current copy: "
        "26 s at 40 MiB/s",
    ]
    found = [next(number for number, (_, title) in enumerate(due) if title.startswith(each)) for each in order]
    assert found == sorted(found)
    assert not [title for _, title in due if "fill" in title or "initialise" in title]


def test_only_an_active_node_that_leaves_costs_an_outage() -> None:
    assert list(moving.outages([VOLUME], before("ctl1"))) == []
    [outage] = moving.outages([VOLUME], before("ctl2"))
    assert "switches over to ctl1; database is unreachable for the time of one switch-over" in outage
    assert outage.rstrip(".") in " ".join(titles(before("ctl2")))


class Cluster(Recorder):
    """Hosts whose /proc/drbd is `proc`, by host."""

    def __init__(self, proc: dict[str, str]) -> None:
        super().__init__()
        self.proc, self.name = proc, ""

    async def host(self, name: str) -> Any:
        one = Cluster(self.proc)
        one.ran, one.name = self.ran, name
        return one

    async def run(self, *argv: str, input: object = None, **_: object) -> Result:  # noqa: A002
        if "adjust" in argv:
            self.proc[self.name] = CONNECTED
        if argv == ("cat", "/proc/drbd"):
            return Result(0, self.proc.get(self.name, ""), "", 0.0)
        self.ran.append(((self.name, *argv), input))
        return Result(0, "", "", 0.0)

    async def put(self, path: str, content: bytes, **_: object) -> None:
        self.ran.append(((self.name, "put", path), content))


CONNECTED = " 0: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----\n"
ALONE = " 0: cs:WFConnection ro:Primary/Unknown ds:UpToDate/Outdated C r-----\n"


def run(kind: type, view: dict[str, HostState], proc: dict[str, str]) -> list[str]:
    [step] = [each for each in STEPS if isinstance(each, kind)]
    cluster = Cluster(proc)
    asyncio.run(step.do(cluster, view, print))  # type: ignore[arg-type]
    return [" ".join(map(str, argv)) for argv, _ in cluster.ran]


def test_the_old_copy_is_marked_before_anything_else_is_written() -> None:
    ran = run(moving.ReplacePeer, before(), {"ctl1": ALONE})
    tag, disconnect, generation, write, adjust = (
        next(number for number, line in enumerate(ran) if re.search(pattern, line))
        for pattern in (
            "ctl2 .*lvchange --addtag quorate.replaced",
            "ctl1 .*drbdadm disconnect database",
            "ctl1 .*drbdadm new-current-uuid database/0",
            "ctl1 put /etc/drbd.d/database.res",
            "ctl1 .*drbdadm adjust database",
        )
    )
    assert tag < disconnect < generation < write < adjust
    assert not [line for line in ran if line.startswith("ctl2") and "lvchange" not in line], "its data stays"


def test_nothing_moves_while_the_staying_copy_is_old(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(moving, "TIMEOUT", 0)
    old = " 0: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n"
    with pytest.raises(Exception, match=r"the copy of database on this host isn't current \(Inconsistent\)"):
        run(moving.Prepare, before("ctl2"), {"ctl1": old})


def after(view: dict[str, HostState]) -> dict[str, HostState]:
    """The hosts when the peer has been replaced, and ctl3 has everything."""
    merged = etree.tostring(cib.merge(etree.fromstring(view["ctl1"].outputs["cib"].stdout), OTHER), encoding="unicode")
    pair = {"database": frozenset({"ctl1", "ctl3"})}
    wanted = {name: dataclasses.replace(state, drbd_hosts=pair) for name, state in view.items() if name != "ctl2"}
    view = {**view, **wanted, "ctl2": dataclasses.replace(view["ctl2"], lvm=lvm("ctl2", DONE | {volumes.REPLACED}))}
    view["ctl3"] = dataclasses.replace(view["ctl3"], lvm=lvm("ctl3", DONE))
    return {
        name: dataclasses.replace(state, outputs={**state.outputs, "cib": CommandOutput(0, merged, "")})
        for name, state in view.items()
    }


def test_an_interrupted_move_continues() -> None:
    """After each part, only the later ones are due."""
    view = before()
    view["ctl3"] = dataclasses.replace(view["ctl3"], lvm=lvm("ctl3", DONE), drbd_hosts={"database": {"ctl1", "ctl3"}})
    assert not [title for title in titles(view) if "metadata" in title]
    assert [title for title in titles(view) if title.startswith("move a replica")]

    view = after(view)
    assert not [title for title in titles(view) if "replica" in title or "DRBD" in title]
    view["ctl3"] = dataclasses.replace(view["ctl3"], pending=frozenset({"unsynchronised:database"}))
    [wait] = [each for each in differing(STEPS, view) if isinstance(each.step, Synchronise)]
    assert wait.why == "ctl3 has a new disk"


def returns(design: Design, view: dict[str, HostState]) -> list[str]:
    return [f"{each.step.host}: {each.step.title}" for each in differing(steps(design, secret), view)]


def test_a_host_that_returns_gets_new_metadata_and_never_offers_its_old_copy() -> None:
    """Also if the move away from it was interrupted, and the cluster file has the old hosts again."""
    view = after(before())
    due = returns(DESIGN, view)
    assert "ctl2: create DRBD metadata of database" in due
    assert "None: move a replica of database" in due
    assert not [step for step in due if "fill" in step or "initialise" in step]

    interrupted = before()
    interrupted["ctl2"] = dataclasses.replace(interrupted["ctl2"], lvm=lvm("ctl2", DONE | {volumes.REPLACED}))
    due = returns(DESIGN, interrupted)
    assert "ctl2: create DRBD metadata of database" in due
    assert "None: move a replica of database" not in due


def test_both_replicas_cannot_move_at_once() -> None:
    design = load(
        FILE.replace(b"[ctl1, ctl2, ctl3]", b"[ctl1, ctl2, ctl3, ctl4]").replace(b"[ctl1, ctl2]}", b"[ctl3, ctl4]}"),
        "x",
    )
    view = before()
    view["ctl4"] = dataclasses.replace(view["ctl3"], host="ctl4", hostname="ctl4")
    found = [each.what for each in obstacles.find(design, work_out(design), view)]
    assert any("the data of volume database is on ctl1 and ctl2" in each for each in found)


def test_an_old_copy_is_not_overwritten_without_a_current_one() -> None:
    view = settled()
    for name in ("ctl1", "ctl2"):
        tags = DONE | {volumes.REPLACED} if name == "ctl2" else None
        view[name] = dataclasses.replace(view[name], lvm=lvm(name, tags), outputs={})
    view["ctl3"] = dataclasses.replace(view["ctl3"], outputs={})
    found = [each.what for each in obstacles.find(load(FILE, "lab.yaml"), DESIGN, view)]
    assert any("is an old copy that another host has replaced" in each for each in found)
