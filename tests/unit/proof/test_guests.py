"""Remote nodes, guest nodes and bundles are machines and services like the others."""

import pytest
from bench.verdicts import contradictions

from quorate.proof import services
from quorate.proof.check import failure_of, what_if
from quorate.proof.scheduler import Effect, Failure, Scheduler
from quorate.proof.scheduler.changes import Verb, change_of, predict_change
from quorate.proof.scheduler.returning import returns
from quorate.proof.scheduler.simulation import Simulation

from .test_clones import cluster, predict, primitive
from .written import checked, written

pytestmark = pytest.mark.needs("crm_simulate")
GUEST = '<meta_attributes id="vm-a"><nvpair id="vm-r" name="remote-node" value="guest"/></meta_attributes>'
PLACES = """<rsc_location id="l1" rsc="vm" node="n1" score="100"/>
  <rsc_location id="l2" rsc="web" node="guest" score="INFINITY"/>"""


def with_guest():
    vm = primitive("vm").replace("<operations>", f"{GUEST}<operations>")
    return cluster(vm + primitive("web"), PLACES)


@pytest.mark.parametrize(("lost", "effect"), [("n2", Effect.NONE), ("n1", Effect.INTERRUPTED)])
def test_resources_on_a_guest_node_share_the_fate_of_its_host(lost: str, effect: Effect) -> None:
    found = predict(with_guest(), lost)
    assert (found.effects["vm"], found.effects["web"]) == (effect, effect)
    assert found.after.on["web"] == ("guest",)
    done = [str(each) for each in found.actions]
    assert done.count("start web on guest") == (1 if effect else 0)


def test_the_return_of_the_host_moves_the_guest_back(monkeypatch: pytest.MonkeyPatch) -> None:
    """The reaction to the failure is known by then. It isn't predicted twice."""
    evidence = with_guest()
    with Scheduler(evidence, services.of_cluster(evidence.pacemaker)) as scheduler:
        (loss,) = scheduler.predict_all(scheduler.single_failures()[:1])
        monkeypatch.delattr(Simulation, "settle")
        (found,) = returns(scheduler, [loss])
    assert (found.node, found.moved[:1], found.unknown) == ("n1", ("vm",), "")


REMOTE = "primitive far ocf:pacemaker:remote params reconnect_interval=60\nprimitive web Dummy\n"
ONLY_THERE = "location l web rule -inf: #uname ne far\n"
MEMBERS = "primitive pdu stonith:fence_apc params pcmk_host_list=n1,n2,n3\n"
BUNDLE = '<bundle id="{0}"><podman image="i" replicas="{1}"/><network control-port="3121"/>{2}</bundle>'
ON_N1 = '<rsc_location id="l" rsc="box" node="n1" score="10"/>'
BANS = "".join(f'<rsc_location id="{node}-l" rsc="box" node="{node}" score="-INFINITY"/>' for node in ("n2", "n3"))
ALONE = cluster(BUNDLE.format("box", 1, primitive("web")), ON_N1)


@pytest.mark.parametrize(
    ("evidence", "lost", "effect"),
    [
        (written(REMOTE + ONLY_THERE), "far", Effect.GONE),
        (written(REMOTE + "location l web 50: far"), "far", Effect.INTERRUPTED),
        (written(REMOTE + MEMBERS + "location l web 50: far"), "far", Effect.GONE),
        (written(REMOTE + ONLY_THERE + "location c far 50: n1"), "n1", Effect.NONE),
        (written(REMOTE + "clone webs web"), "far", Effect.REDUNDANCY),
        (
            written(
                REMOTE + "clone webs web meta promotable=true\nlocation l webs rule $role=Promoted 50: #uname eq far"
            ),
            "far",
            Effect.INTERRUPTED,
        ),
        (cluster(BUNDLE.format("box", 1, ""), BANS), "n1", Effect.GONE),
        (cluster(BUNDLE.format("box", 1, ""), ON_N1), "n1", Effect.INTERRUPTED),
        (cluster(BUNDLE.format("box", 3, "")), "box", Effect.REDUNDANCY),
        (ALONE, "n1", Effect.INTERRUPTED),
        (ALONE, "box-0", Effect.INTERRUPTED),
        (with_guest(), "guest", Effect.INTERRUPTED),
        (
            written("primitive web Dummy\nclone one web meta clone-max=1\nlocation l one 50: n1"),
            "n1",
            Effect.INTERRUPTED,
        ),
    ],
)
def test_each_verdict_follows_from_its_actions(evidence, lost: str, effect: Effect) -> None:
    with Scheduler(evidence, services.of_cluster(evidence.pacemaker)) as scheduler:
        assert not scheduler.never_run()
        found = [*map(scheduler.predict, (failure_of(evidence, [lost]), *scheduler.single_failures()))]
        assert {*found[0].effects.values()} == {effect}
        assert not [text for each in found for text in contradictions(scheduler, each)]


def test_a_container_is_lost_with_a_host_that_can_t_be_fenced() -> None:
    failure = Failure("", frozenset({"n1"}), unfenceable=frozenset({"n1"}))
    assert what_if(ALONE, services.of_cluster(ALONE.pacemaker), failure).effects == {"box": Effect.GONE}


def test_a_remote_node_can_be_in_standby() -> None:
    remote = primitive("far", 'class="ocf" provider="pacemaker" type="remote"')
    evidence = cluster(remote + primitive("web"), '<rsc_location id="l" rsc="web" node="far" score="100"/>')
    change = change_of(evidence, Verb.STANDBY, ["far"])
    found = predict_change(evidence, services.of_cluster(evidence.pacemaker), change).prediction
    assert found.effects == {"web": Effect.INTERRUPTED}
    assert [str(each) for each in found.actions][:1] == ["stop web on far"]


def test_a_fenced_guest_returns_without_its_resources() -> None:
    """With its old history, `web` would count as active twice."""
    text = """primitive vm Dummy meta remote-node=guest
        primitive web Dummy meta multiple-active=block
        primitive rival Dummy
        location a vm 50: n1
        location b web 50: guest
        location c rival 500: n1
        location d rival 400: guest
        colocation apart -inf: web rival"""
    found = predict(written(text), "n1")
    assert found.after.on["rival"] == ("guest",)
    assert len(found.after.on["web"]) == 1


def test_a_remote_node_has_its_own_time_of_detection_and_returns() -> None:
    evidence = written(REMOTE + "location l web 500: far")
    found = checked(evidence)
    assert [each.seconds for each in found.budgets[0].parts[:2]] == [10, 120]
    assert any(each.what.startswith("if far returns after a failure, web") for each in found.findings)
    returned = predict_change(evidence, found.services, change_of(evidence, Verb.RETURN, ["far"])).prediction
    assert returned.after.on["web"] == ("far",)
