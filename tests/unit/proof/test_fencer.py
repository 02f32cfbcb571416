"""A recovery is predicted only if a level can fence the node, and it takes as long as all levels up to that one."""

import pytest

from quorate.proof.budget import FENCING, fencing_stages
from quorate.proof.evidence import Text
from quorate.proof.scheduler import Effect

from .test_clones import predict
from .written import codes, written

pytestmark = pytest.mark.needs("crm_simulate")
WEB = "primitive web Dummy\nlocation first web 50: n1\n"
POWER = "primitive power stonith:fence_vmware_rest\n"
KDUMP = "primitive kdump stonith:fence_kdump\n"
PING = "primitive ping stonith:fence_heuristics_ping\n"
WATCHDOG = "property stonith-watchdog-timeout=70s\n"
NODES = "".join(f"node {{\nname: n{each}\nnodeid: {each}\nring0_addr: 192.0.2.{each}\n}}\n" for each in (1, 2))
DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 192.0.2.9\n}\n}"


@pytest.mark.parametrize(
    ("fencing", "is_unsafe"),
    [
        (KDUMP, False),
        ("primitive ssh stonith:external/ssh", False),
        (PING, True),
        (POWER.replace("\n", " params pcmk_reboot_action=monitor"), True),
        (POWER + PING + "fencing_topology n1: ping power", True),
        (POWER + KDUMP + "fencing_topology n1: kdump,power", False),
        (POWER + KDUMP + "fencing_topology pattern:^n[0-9] kdump", False),
        (POWER + KDUMP + "fencing_topology attr:rack=r1 kdump", False),
        (WATCHDOG + KDUMP + "fencing_topology n1: kdump", False),
        (WATCHDOG + "primitive watchdog stonith:fence_watchdog params pcmk_host_list=n2,n3", False),
        (POWER + "primitive pdu stonith:fence_apc params pcmk_host_list=n2\nfencing_topology n1: pdu", False),
        (POWER + "primitive pdu stonith:fence_apc meta target-role=Stopped\nfencing_topology n1: pdu", False),
        (POWER + "location only power rule -inf: #uname ne n1", False),
    ],
)
def test_no_recovery_without_a_working_level(fencing: str, is_unsafe: bool) -> None:
    evidence = written(WEB + fencing)
    found = predict(evidence, "n1")
    assert (found.effects["web"], found.stuck, found.unsafe) == (Effect.GONE, ("n1",), is_unsafe)
    assert "node-without-fencing" in codes(evidence)


@pytest.mark.parametrize(
    ("fencing", "seconds"),
    [
        (POWER + KDUMP + "fencing_topology n1: kdump power", 60 + FENCING),
        (POWER + KDUMP.replace("\n", " params timeout=15\n") + "fencing_topology n1: kdump power", 15 + FENCING),
        (POWER + PING + "fencing_topology pattern:.* ping,power", FENCING),
        (POWER + WATCHDOG + "fencing_topology pattern:.* power watchdog", FENCING),
        (POWER + "primitive operator stonith:meatware\nfencing_topology pattern:.* power operator", FENCING),
        (WATCHDOG, 70),
    ],
)
def test_the_time_of_the_levels(fencing: str, seconds: float) -> None:
    evidence = written(WEB + fencing)
    assert predict(evidence, "n1").effects["web"] is Effect.INTERRUPTED
    assert sum(each.seconds for each in fencing_stages(evidence)) == seconds
    assert not codes(evidence)


def test_a_failed_resource_that_needs_fencing_waits_for_it() -> None:
    found = predict(written(KDUMP + "primitive web Dummy op monitor interval=5s on-fail=fence"), "web")
    assert (found.effects["web"], len(found.stuck), found.actions) == (Effect.GONE, 1, ())


@pytest.mark.parametrize(
    ("wait", "settings", "quorum", "code"),
    [
        (70, 'SBD_WATCHDOG_TIMEOUT=5\nSBD_WATCHDOG_TIMEOUT="35"', DEVICE, None),
        (10, "", DEVICE.replace("votes", "sync_timeout: 3000\nvotes"), None),
        (10, "", DEVICE, "watchdog-before-quorum"),
        (70, "#SBD_WATCHDOG_TIMEOUT=35", DEVICE, "watchdog-before-quorum"),
        (30, "SBD_WATCHDOG_TIMEOUT=35", DEVICE, "watchdog-timeout-short"),
        (70, "SBD_WATCHDOG_TIMEOUT=35\nSBD_WATCHDOG_DEV=/dev/null", DEVICE, "sbd-resets-nothing"),
        (10, "", "two_node: 1", "watchdog-two-nodes"),
    ],
)
def test_sbd_without_a_disk(wait: int, settings: str, quorum: str, code: str | None) -> None:
    conf = Text("corosync.conf", f"nodelist {{\n{NODES}}}\nquorum {{\nprovider: corosync_votequorum\n{quorum}\n}}")
    sbd = (Text("sbd", settings),) if settings else ()
    evidence = written(f"{WEB}property stonith-watchdog-timeout={wait}", 2, corosync=conf, sbd=sbd)
    assert {each for each in codes(evidence) if each.startswith(("sbd", "watchdog"))} == {code} - {None}
    assert predict(evidence, "n1").effects["web"] is (Effect.GONE if code else Effect.INTERRUPTED)


def test_a_node_must_use_its_own_device_to_unfence_itself() -> None:
    device = "primitive key{0} stonith:fence_mpath params pcmk_host_list=n{0} meta provides=unfencing\n"
    devices = "".join(map(device.format, (1, 2, 3)))
    assert not codes(written(devices))
    assert codes(written(devices + "location away key1 -inf: n1")) == {"unfencing-impossible"}


def test_no_device_runs_on_a_remote_node() -> None:
    remote = "primitive far ocf:pacemaker:remote\nprimitive pdu stonith:fence_apc params pcmk_host_list=far"
    assert not codes(written(POWER + remote))
