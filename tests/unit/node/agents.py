"""Common parts of the tests of resource agents: exit codes, an agent as on a node, and a `systemctl` for one unit."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
from lxml import etree
from tests.node_package import write_modules
from tests.programs import need

from quorate.node import source

SUCCESS, ERR_GENERIC, ERR_UNIMPLEMENTED, ERR_INSTALLED, ERR_CONFIGURED, NOT_RUNNING = 0, 1, 3, 5, 6, 7
DEGRADED = 190

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="NOT RUN: needs root")

SYSTEMCTL = """#!/bin/sh
# Controls the program `server` like a systemd unit with Type=notify.
alive() { kill -0 "$(cat pid 2>/dev/null)" 2>/dev/null; }
cd "$UNIT_FOLDER" || exit 1
[ "$1" = --no-ask-password ] && shift
echo "$*" >>calls
case "$*" in
    "show --property=MainPID"*)
        alive && cat pid || echo 0 ;;
    "show --property=Result "*)
        [ -e limited ] && echo start-limit-hit || echo success ;;
    reset-failed*)
        rm -f limited ;;
    show*)
        echo LoadState=$(cat loaded)
        if alive; then ./is-ready && echo ActiveState=active || echo ActiveState=activating
        else echo ActiveState=inactive; fi
        echo ActiveEnterTimestampMonotonic=$(cat active-since 2>/dev/null || echo 0) ;;
    start*)
        alive && exit 0
        [ -e broken ] && echo "Job for $(cat name) failed." && exit 1
        [ -e limited ] && echo "Job for $(cat name) failed because it was started too often." && exit 1
        rm -f ready
        : >log
        setsid ./server >>log 2>&1 &
        echo $! >pid
        until ./is-ready; do alive || exit 1; sleep 0.02; done ;;
    stop*)
        alive || exit 0
        kill "$(cat pid)"
        while alive; do sleep 0.02; done ;;
    kill*)
        case "$*" in *"$(cat name)") ;; *) exit 0 ;; esac
        kill -s KILL "$(cat pid)"
        while alive; do sleep 0.02; done ;;
esac
"""


@dataclass(frozen=True)
class Agent:
    """An agent in a folder with its modules. A call runs an action, as Pacemaker does."""

    path: Path
    variables: Mapping[str, str]
    interpreter: tuple[str, ...] = (sys.executable, "-ESs")

    def __call__(self, action: str, **more: str) -> subprocess.CompletedProcess[str]:
        argv = [*self.interpreter, str(self.path), action]
        return subprocess.run(argv, env={**self.variables, **more}, capture_output=True, text=True, timeout=30)

    def passes_ocf_tester(self, *within: str) -> None:
        """Requires that the agent passes ocf-tester(8), started by the command `within`."""
        need("ocf-tester", "xmllint")
        with tempfile.TemporaryDirectory() as name:  # `nobody` needs access, which pytest's folders don't permit
            folder = Path(name)
            folder.chmod(0o755)
            for file in (self.path, *self.path.parent.glob("*.py")):
                shutil.copy(file, folder)
            if (package := self.path.with_name("quorate")).exists():
                shutil.copytree(package, folder / package.name)
            program = folder / self.path.name
            program.chmod(0o755)
            argv = [*within, "ocf-tester", "-n", "tested", str(program)]
            done = subprocess.run(argv, env=self.variables, capture_output=True, text=True, timeout=120)
            assert done.stdout.endswith(f"{program} passed all tests\n"), done.stdout + done.stderr


@contextmanager
def systemd(folder: Path, name: str, is_ready: str) -> Iterator[Path]:
    """A `systemctl` in the folder's `bin`, for one unit that isn't started.

    The folder must contain the program `server`. With a file `broken` it doesn't start. `is_ready` is a shell
    condition. It can use the file `log` with the program's output, and a file `ready` that the program may create.
    """
    (folder / "bin").mkdir()
    (folder / "name").write_text(name)
    (folder / "loaded").write_text("loaded\n")
    script(folder / "is-ready", f"#!/bin/sh\n{is_ready}\n")
    script(folder / "bin/systemctl", SYSTEMCTL)
    try:
        yield folder
    finally:
        if pid := process(folder):
            os.kill(pid, signal.SIGKILL)


def process(folder: Path) -> int | None:
    """The pid of the unit's process; None if it doesn't run."""
    try:
        pid = int((folder / "pid").read_text())
        os.kill(pid, 0)
    except (FileNotFoundError, ProcessLookupError):
        return None
    return pid


def running(agent: Agent, folder: Path) -> int:
    """Starts the unit by its agent and returns the pid."""
    assert agent("start").returncode == SUCCESS
    pid = process(folder)
    assert pid
    return pid


def installed(folder: Path, program: str, **environment: str) -> Agent:
    """Installs an agent in a folder, with the modules that agents import."""
    # Without this folder, an agent always asks `systemctl` for the state of its unit.
    groups = source("agents/ocf").replace('"/sys/fs/cgroup/system.slice"', repr(f"{folder}/control-groups"))
    write_modules(folder, f"agents/{program}", {"agents/ocf": groups})
    path = folder / program.replace("_", "-")
    path.write_text(source(f"agents/{program}").replace(" -IS\n", " -ESs\n"))  # it imports from its own folder
    usual = {
        "PATH": f"{folder}/bin:{os.environ['PATH']}",
        "TMPDIR": os.environ["TMPDIR"],
        "UNIT_FOLDER": str(folder),
        "OCF_RESKEY_CRM_meta_interval": "5000",  # without one a monitor is a probe
    }
    return Agent(path, {**usual, **environment})


def installed_script(folder: Path, program: str, replaced: Mapping[str, str], **environment: str) -> Agent:
    """Installs an agent that is a shell script, with other values for some of its texts."""
    text = source(f"agents/{program}.sh")
    for old, new in replaced.items():
        assert old in text
        text = text.replace(old, new)
    script(folder / program, text)
    return Agent(folder / program, {"PATH": os.environ["PATH"], "HA_RSCTMP": str(folder), **environment}, ("/bin/sh",))


def script(path: Path, text: str) -> None:
    """Writes an executable file."""
    path.write_text(text)
    path.chmod(0o755)


def from_stopped_to_running_and_back(agent: Agent, folder: Path) -> None:
    """The actions that every agent of a unit must support."""
    assert agent("validate-all").returncode == SUCCESS
    assert agent("monitor").returncode == NOT_RUNNING
    assert agent("stop").returncode == SUCCESS, "stopping a stopped unit succeeds"
    assert agent("start").returncode == SUCCESS
    (folder / "calls").unlink()
    assert agent("monitor").returncode == SUCCESS
    assert agent("start").returncode == SUCCESS, "starting a running unit succeeds"
    assert not (folder / "calls").exists(), "no process is started if the service answers"
    assert agent("stop").returncode == SUCCESS
    assert "kill" not in (folder / "calls").read_text()
    assert process(folder) is None
    assert agent("monitor").returncode == NOT_RUNNING


def a_long_start_continues_after_the_action(agent: Agent, folder: Path, monitored: int) -> None:
    """Pacemaker would kill the service after a failed start, and delays a failover until a start has ended."""
    script(folder / "server", "#!/bin/sh\nexec sleep 60\n")
    script(folder / "is-ready", "#!/bin/sh\nfalse\n")
    started = agent("start", OCF_RESKEY_CRM_meta_timeout="1500")
    assert (started.returncode, process(folder) is not None) == (SUCCESS, True)
    answer = agent("monitor")
    assert answer.returncode == monitored
    assert "is starting" in answer.stderr


def a_longer_timeout_excuses_a_slow_server_but_no_suspended_one(agent: Agent, folder: Path, usual: int) -> None:
    """As long as its control group is unknown, a suspended server looks like a slow one."""
    pid = running(agent, folder)
    os.kill(pid, signal.SIGSTOP)
    longer = str((usual + 4) * 1000)
    assert "within 1 s" in agent("monitor", OCF_RESKEY_CRM_meta_timeout=str(usual * 1000)).stderr
    assert "within 2 s" in agent("monitor", OCF_RESKEY_CRM_meta_timeout=longer).stderr
    group = folder / "control-groups" / (folder / "name").read_text()
    group.mkdir(parents=True)
    (group / "cgroup.procs").write_text(f"{pid}\n")
    assert "within 1 s" in agent("monitor", OCF_RESKEY_CRM_meta_timeout=longer).stderr


def a_unit_without_processes_needs_no_systemctl(agent: Agent, folder: Path) -> None:
    """On a node that boots, systemctl may take longer than a probe may."""
    group = folder / "control-groups" / (folder / "name").read_text()
    group.mkdir(parents=True)
    assert agent("monitor").returncode == NOT_RUNNING
    assert (folder / "calls").exists(), "the control group may be empty for a moment"
    group.rmdir()
    (folder / "calls").unlink()
    assert agent("monitor").returncode == NOT_RUNNING
    assert not (folder / "calls").exists()


def without_its_unit(agent: Agent, folder: Path) -> None:
    """Results on a host without the unit."""
    (folder / "loaded").write_text("not-found\n")
    assert agent("monitor").returncode == NOT_RUNNING
    assert agent("stop").returncode == SUCCESS
    assert agent("validate-all").returncode == ERR_INSTALLED


def a_failed_start_has_a_reason(agent: Agent, folder: Path) -> None:
    """Pacemaker shows the message of systemctl."""
    (folder / "broken").touch()
    started = agent("start")
    name = (folder / "name").read_text()
    assert started.returncode == ERR_GENERIC
    assert f"systemctl start {name}: Job for {name} failed." in started.stderr


def describes_itself(agent: Agent, name: str, parameters: set[str]) -> None:
    """Checks the agent's metadata (OCF 1.1)."""
    assert agent("promote").returncode == ERR_UNIMPLEMENTED
    metadata = etree.fromstring(agent("meta-data").stdout.encode())
    assert metadata.get("name") == name
    assert metadata.findtext("version") == "1.1"
    actions = {action.get("name") for action in metadata.iterfind("actions/action")}
    assert actions == {"start", "stop", "monitor", "validate-all", "meta-data"}
    assert {parameter.get("name") for parameter in metadata.iterfind("parameters/parameter")} == parameters
