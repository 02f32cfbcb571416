"""The watcher, which checks the links all the time, and the agent `links`, which Pacemaker calls."""

import os
import signal
import socket
import subprocess
from pathlib import Path

import pytest
from tests.waiting import await_that

from .. import agents
from ..agents import ERR_GENERIC, NOT_RUNNING, SUCCESS, needs_root
from .conftest import Agent, Site, calls, install, status, watchers


@pytest.fixture
def watched(folder: Path, agent: Agent) -> Agent:
    """The agent that Pacemaker calls. The resource is started, and its watcher checks the links all the time."""
    install(folder, seconds=0.1)

    def run(action: str, **more: str | None) -> subprocess.CompletedProcess[str]:
        return agent(action, program="links", **more)

    assert status(run("start")) == SUCCESS
    return run


def expire(folder: Path) -> None:
    """Lets the time pass after which a watcher without another check counts as failed."""
    os.utime(folder / "run/ctl1/quorate-links-links.watcher", (0, 0))


@needs_root
def test_the_watcher_reports_links_until_the_resource_stops(site: Site, folder: Path, watched: Agent) -> None:
    site.cut("ctl1", "public")
    await_that(lambda: calls(folder) == ["--name=link-public --update=0"])
    assert status(watched("monitor")) == SUCCESS, "a dead link is no failure of this resource"
    site.heal("ctl1", "public")
    await_that(lambda: calls(folder) == ["--name=link-public --update=1"])
    assert len(watchers(folder)) == 1
    assert status(watched("stop")) == SUCCESS
    assert watchers(folder) == []
    assert status(watched("monitor")) == NOT_RUNNING


@needs_root
def test_the_watcher_writes_to_the_system_log(site: Site, folder: Path, watched: Agent) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log:
        log.settimeout(30)
        log.bind(str(folder / "log"))
        assert status(watched("start")) == SUCCESS
        site.cut("ctl1", "public")
        assert log.recv(1000) == b"no other node answers on public\n"


@needs_root
def test_a_monitor_starts_no_program_while_the_watcher_works(folder: Path, agent: Agent) -> None:
    agent("start")
    (folder / "links.py").rename(folder / "elsewhere")
    assert status(agent("monitor", program="links")) == SUCCESS
    expire(folder)
    assert status(agent("monitor", program="links")) not in (SUCCESS, NOT_RUNNING)


@needs_root
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
def test_a_watcher_that_is_killed_or_hangs_is_replaced(folder: Path, watched: Agent, how: signal.Signals) -> None:
    (former,) = watchers(folder)
    os.kill(former, how)
    expire(folder)
    assert status(watched("monitor")) == SUCCESS
    (present,) = watchers(folder)
    assert present != former


@needs_root
def test_a_hanging_watcher_does_not_prevent_a_stop(folder: Path, watched: Agent) -> None:
    (pid,) = watchers(folder)
    os.kill(pid, signal.SIGSTOP)
    assert status(watched("stop")) == SUCCESS
    assert watchers(folder) == []


@needs_root
def test_the_next_monitor_has_the_reason_why_the_watcher_has_failed(site: Site, folder: Path, watched: Agent) -> None:
    (folder / "broken").write_text("1")
    site.cut("ctl1", "public")
    await_that(lambda: not watchers(folder))
    failed = watched("monitor")
    assert status(failed) == ERR_GENERIC
    assert "attrd_updater can't set link-public" in failed.stderr


@needs_root
def test_a_watcher_of_another_release_is_replaced(folder: Path, watched: Agent) -> None:
    """`quorate apply` replaces the files while the resource is started."""
    (former,) = watchers(folder)
    os.utime(folder / "links.py", (0, 0))
    await_that(lambda: not watchers(folder))
    assert status(watched("monitor")) == SUCCESS
    (present,) = watchers(folder)
    assert present != former


@needs_root
@pytest.mark.parametrize("program", ["links", "former"])
def test_a_resource_that_a_release_without_watchers_has_started_continues(
    folder: Path, agent: Agent, program: str
) -> None:
    """Also while `quorate apply` has replaced the program, but not yet the agent."""
    agents.script(folder / "former", "#!/usr/bin/python3 -ESs\nimport links\n\nlinks.main()\n")
    (folder / "run/ctl1").mkdir(parents=True)
    (folder / "run/ctl1/quorate-links-links").write_text("management=1\npublic=1\n")
    for _ in range(2):
        assert status(agent("monitor", program=program)) == SUCCESS
        assert len(watchers(folder)) == 1
    assert calls(folder) == []


def test_no_call_is_missed_while_a_test_waits_for_it(folder: Path) -> None:
    """The tests above read the calls while the watcher makes them."""
    seen = []
    with subprocess.Popen(["xargs", "-n", "1", folder / "bin/attrd_updater"], stdin=subprocess.PIPE) as caller:
        caller.stdin.write(b"call\n" * 200)
        caller.stdin.close()
        while caller.poll() is None:
            seen += calls(folder)
    assert len(seen + calls(folder)) == 200
