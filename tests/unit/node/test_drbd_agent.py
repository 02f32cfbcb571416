"""The agent for DRBD, run as by Pacemaker, with a file in place of DRBD 8.4's /proc/drbd.

Small programs record the calls of drbdadm, crm_attribute and ocf:linbit:drbd.
"""

from collections.abc import Callable
from pathlib import Path

import pytest

from .agents import ERR_GENERIC, NOT_RUNNING, SUCCESS, Agent, installed_script, script

PROMOTED = 8
UNCHANGED = 11
"""So many monitors in a row start no program."""

STATE = """\
version: 8.4.11 (api:1/proto:86-101)
srcversion: 78A0A1B2C3D4E5F60718293

 0: cs:Connected ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
    ns:0 nr:8 dw:8 dr:0 al:31 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
 2: cs:Connected ro:{role} ds:{disks} C r-----
    ns:{written} nr:8 dw:{written} dr:113265 al:31 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
"""
PRIMARY = {"role": "Primary/Secondary", "disks": "UpToDate/UpToDate", "written": 100}
RESOURCE = """resource database {
    device    /dev/drbd2 minor 2;
    disk      /dev/quorate/database;
}
"""
RECORDER = '#!/bin/sh\ncd "FOLDER" || exit 1\necho "$*" >>NAME.calls\nexit "$(cat NAME.status)"\n'
SET = "--promotion --lifetime reboot --quiet --update {}"
DELETED = "--promotion --lifetime reboot --quiet --delete"


@pytest.fixture
def run(tmp_path: Path) -> Agent:
    """The agent as on a node."""
    for name in ("linbit", "drbdadm", "crm_attribute"):
        script(tmp_path / name, RECORDER.replace("FOLDER", str(tmp_path)).replace("NAME", name))
        answer(tmp_path, name, SUCCESS)
    (tmp_path / "database.res").write_text(RESOURCE)
    return installed_script(
        tmp_path,
        "drbd",
        {
            "/usr/lib/ocf/resource.d/linbit/drbd": str(tmp_path / "linbit"),
            "</proc/drbd": f"<{tmp_path}/proc",
            "/etc/drbd.d": str(tmp_path),
            "sleep 10": "sleep 0",
        },
        PATH=f"{tmp_path}:/usr/bin:/bin",
        OCF_RESOURCE_INSTANCE="database-drbd",
        OCF_RESKEY_drbd_resource="database",
        OCF_RESKEY_CRM_meta_interval="20000",
    )


@pytest.fixture
def drbd(tmp_path: Path) -> Callable[..., None]:
    """Sets the state of the volume: a primary in sync, but for these changes."""

    def write(**changes: object) -> None:
        (tmp_path / "proc").write_text(STATE.format(**{**PRIMARY, **changes}))

    write()
    return write


def answer(folder: Path, program: str, status: int) -> None:
    """Sets the exit status of a program."""
    (folder / f"{program}.status").write_text(str(status))


def calls(folder: Path, program: str = "linbit") -> list[str]:
    """The calls of a program since the last question."""
    file = folder / f"{program}.calls"
    found = file.read_text().splitlines() if file.exists() else []
    file.unlink(missing_ok=True)
    return found


def test_without_a_change_a_monitor_starts_no_program(run: Agent, drbd: Callable[..., None], tmp_path: Path) -> None:
    for _ in range(2):
        assert run("monitor").returncode == PROMOTED
        assert calls(tmp_path, "crm_attribute") == [SET.format(10000)]
        assert calls(tmp_path, "drbdadm") == ["unfence-peer database"]
        for number in range(UNCHANGED):
            drbd(written=number)
            assert run("monitor").returncode == PROMOTED
        assert calls(tmp_path, "crm_attribute") == calls(tmp_path, "drbdadm") == []
    assert calls(tmp_path) == []


@pytest.mark.parametrize(
    ("role", "disks", "score"),
    [
        ("Primary/Unknown", "UpToDate/DUnknown", 10000),
        ("Primary/Secondary", "Diskless/UpToDate", 10),
        ("Secondary/Primary", "UpToDate/UpToDate", 10000),
        ("Secondary/Unknown", "UpToDate/DUnknown", 1000),
        ("Secondary/Secondary", "UpToDate/Inconsistent", 10000),
        ("Secondary/Primary", "Inconsistent/UpToDate", 10),
        ("Secondary/Unknown", "Outdated/DUnknown", 0),
        ("Secondary/Unknown", "Consistent/DUnknown", 0),
        ("Secondary/Unknown", "Inconsistent/DUnknown", 0),
    ],
)
def test_the_score_says_how_good_the_data_is(
    run: Agent, drbd: Callable[..., None], tmp_path: Path, role: str, disks: str, score: int
) -> None:
    """The values of ocf:linbit:drbd. Without a score the node isn't promoted."""
    drbd(role=role, disks=disks)
    assert run("monitor").returncode == (PROMOTED if role.startswith("Primary") else SUCCESS)
    assert calls(tmp_path, "crm_attribute") == [SET.format(score) if score else DELETED]
    assert calls(tmp_path, "drbdadm") == []


def test_the_score_stays_while_a_disk_is_attached(run: Agent, drbd: Callable[..., None], tmp_path: Path) -> None:
    drbd(role="Secondary/Primary")
    run("monitor")
    drbd(role="Secondary/Unknown", disks="Attaching/DUnknown")
    assert run("monitor").returncode == SUCCESS
    assert calls(tmp_path, "crm_attribute") == [SET.format(10000)]


def test_a_promoted_node_gets_the_score_of_a_primary_at_once(
    run: Agent, drbd: Callable[..., None], tmp_path: Path
) -> None:
    """Otherwise Pacemaker promotes the other node again as soon as it may."""
    drbd(role="Secondary/Primary", disks="Inconsistent/UpToDate")
    run("monitor")
    drbd()
    run("promote")
    run("monitor")
    assert calls(tmp_path, "crm_attribute") == [SET.format(10), SET.format(10000)]


def test_a_monitor_that_is_killed_after_a_change_leaves_no_wrong_score(
    run: Agent, drbd: Callable[..., None], tmp_path: Path
) -> None:
    """Pacemaker kills a running monitor before a promotion. With a low score, the service would fail back."""
    recorder = (tmp_path / "crm_attribute").read_text()
    drbd(role="Secondary/Primary")
    run("monitor")
    drbd(role="Secondary/Unknown", disks="UpToDate/DUnknown")
    script(tmp_path / "crm_attribute", "#!/bin/sh\nread -r _ _ _ agent _ </proc/$PPID/stat\nkill -KILL $agent\n")
    assert run("monitor").returncode < 0
    script(tmp_path / "crm_attribute", recorder)
    drbd(role="Primary/Unknown", disks="UpToDate/Outdated")
    run("monitor")
    assert calls(tmp_path, "crm_attribute") == [SET.format(10000), SET.format(10000)]


def test_a_score_that_could_not_be_set_is_no_failure_and_is_set_later(
    run: Agent, drbd: Callable[..., None], tmp_path: Path
) -> None:
    for program in ("#!/bin/sh\nexit 1\n", "#!/bin/sh\nexec sleep 30\n"):
        script(tmp_path / "crm_attribute", program)
        assert run("monitor", OCF_RESKEY_CRM_meta_timeout="3000").returncode == PROMOTED
    script(tmp_path / "crm_attribute", RECORDER.replace("FOLDER", str(tmp_path)).replace("NAME", "crm_attribute"))
    assert run("monitor").returncode == PROMOTED
    assert calls(tmp_path, "crm_attribute") == [SET.format(10000)]


def test_a_volume_without_a_state_is_left_to_the_other_agent(
    run: Agent, drbd: Callable[..., None], tmp_path: Path
) -> None:
    answer(tmp_path, "linbit", NOT_RUNNING)
    (tmp_path / "proc").write_text("version: 8.4.11 (api:1/proto:86-101)\n\n 2: cs:Unconfigured\n")
    assert run("monitor").returncode == NOT_RUNNING
    (tmp_path / "database.res").unlink()
    assert run("monitor").returncode == NOT_RUNNING
    assert calls(tmp_path) == ["monitor"] * 2


@pytest.mark.parametrize("interval", ["", "0"], ids=["Pacemaker", "OCF"])
def test_a_probe_is_left_to_the_other_agent(
    run: Agent, drbd: Callable[..., None], tmp_path: Path, interval: str
) -> None:
    for _ in range(2):
        run("monitor")
        run("monitor", OCF_RESKEY_CRM_meta_interval=interval)
    assert calls(tmp_path) == ["monitor"] * 2
    assert len(calls(tmp_path, "crm_attribute")) == 2, "a probe may have changed the promotion score"


@pytest.mark.parametrize("action", ["start", "stop", "notify", "validate-all", "meta-data"])
def test_the_other_agent_does_everything_else(
    run: Agent, drbd: Callable[..., None], tmp_path: Path, action: str
) -> None:
    run("monitor")
    answer(tmp_path, "linbit", 5)
    assert run(action).returncode == 5
    run("monitor")
    assert calls(tmp_path) == [action]
    assert len(calls(tmp_path, "crm_attribute")) == 2, "it may have changed the promotion score"


@pytest.mark.parametrize(("action", "command"), [("promote", "primary"), ("demote", "secondary")])
def test_a_change_of_the_role_is_one_call_and_the_other_agent_repeats_it(
    run: Agent, drbd: Callable[..., None], tmp_path: Path, action: str, command: str
) -> None:
    assert run(action).returncode == SUCCESS
    assert calls(tmp_path) == []
    answer(tmp_path, "drbdadm", 11)
    assert run(action).returncode == SUCCESS
    assert calls(tmp_path) == [action]
    assert calls(tmp_path, "drbdadm") == [f"{command} database"] * 2


def test_a_refused_promotion_is_not_repeated(run: Agent, drbd: Callable[..., None], tmp_path: Path) -> None:
    answer(tmp_path, "drbdadm", 17)
    refused = run("promote")
    assert refused.returncode == ERR_GENERIC
    assert "ocf-exit-reason:this node has no access to current data" in refused.stderr
    assert calls(tmp_path) == []
