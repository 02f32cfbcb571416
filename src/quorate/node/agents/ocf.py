"""The common part of all resource agents: metadata, parameters, exit codes and reasons (OCF resource agent API 1.1).

An agent is a module with a function for each action and a call of `ocf.run` at the end. Pacemaker
starts a new process for each action, also during an outage. So only modules that every action needs are imported here.
"""

import os
import sys

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Callable

SUCCESS = 0
ERR_GENERIC = 1
ERR_ARGS = 2
ERR_UNIMPLEMENTED = 3
ERR_INSTALLED = 5
ERR_CONFIGURED = 6
NOT_RUNNING = 7
DEGRADED = 190
"""OCF 1.1: started, but impaired. Pacemaker shows this and takes no action."""

CONTROL_GROUPS = "/sys/fs/cgroup/system.slice"
"""The control groups of systemd's services, systemd.slice(5)."""


class ActionFailed(Exception):
    """The action has failed. Pacemaker shows the reason to operators."""

    def __init__(self, reason: str, status: int = ERR_GENERIC) -> None:
        super().__init__(reason)
        self.reason, self.status = reason, status


class Parameter:
    """A parameter of an agent, with its default."""

    def __init__(self, name: str, default: str, meaning: str, kind: str = "string") -> None:
        self.name, self.default, self.meaning, self.kind = name, default, meaning, kind

    @property
    def value(self) -> str:
        """The value in the cluster's configuration, else the default."""
        return os.environ.get(f"OCF_RESKEY_{self.name}", self.default)

    @property
    def seconds(self) -> int:
        """The value as a number of whole seconds."""
        try:
            return int(self.value)
        except ValueError:
            raise ActionFailed(f"{self.name}: {self.value!r} is not a number of seconds", ERR_CONFIGURED) from None


class Action:
    """An action: a function that returns its exit code, and the recommended timeout and interval in seconds."""

    def __init__(self, name: str, do: "Callable[[], int]", timeout: int, interval: int | None = None) -> None:
        self.name, self.do, self.timeout, self.interval = name, do, timeout, interval


def run(name: str, about: str, parameters: list[Parameter], actions: list[Action]) -> None:
    """Carries out the action that Pacemaker requests, and exits with its exit code."""
    requested = sys.argv[1] if len(sys.argv) == 2 else ""
    if requested == "meta-data":
        sys.stdout.write(metadata(name, about, parameters, actions))
        sys.exit(SUCCESS)
    for action in actions:
        if action.name == requested:
            # A probe has the interval 0, and with Pacemaker 3.0 none.
            interval = os.environ.get("OCF_RESKEY_CRM_meta_interval", "0")  # noqa: SIM112
            if requested == "monitor" and interval == "0":
                remind()
            try:
                sys.exit(action.do())
            except ActionFailed as failed:
                prefix = os.environ.get("OCF_EXIT_REASON_PREFIX", "ocf-exit-reason:")
                sys.stderr.write(f"{prefix}{failed.reason}\n")
                sys.exit(failed.status)
    names = "|".join([*(action.name for action in actions), "meta-data"])
    sys.stderr.write(f"usage: {sys.argv[0]} {names}\n")
    sys.exit(ERR_UNIMPLEMENTED if requested else ERR_ARGS)


def metadata(name: str, about: str, parameters: list[Parameter], actions: list[Action]) -> str:
    """The agent's description for Pacemaker's tools, in XML. The first line of `about` is the short one."""
    short = about.partition("\n")[0]
    described = "".join(
        f"""    <parameter name="{parameter.name}">
      <longdesc lang="en">{_text(parameter.meaning)}</longdesc>
      <shortdesc lang="en">{_text(parameter.meaning)}</shortdesc>
      <content type="{parameter.kind}" default="{_text(parameter.default)}"/>
    </parameter>
"""
        for parameter in parameters
    )
    timed = "".join(
        f'    <action name="{action.name}" timeout="{action.timeout}s"'
        + (f' interval="{action.interval}s"' if action.interval is not None else "")
        + "/>\n"
        for action in actions
    )
    return f"""<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="{name}" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">{_text(about)}</longdesc>
  <shortdesc lang="en">{_text(short)}</shortdesc>
  <parameters>
{described}  </parameters>
  <actions>
{timed}    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
"""


def warn(words: str) -> None:
    """Logs a message that isn't a failure. Pacemaker's executor logs the standard error of agents."""
    sys.stderr.write(f"{words}\n")


def _text(words: str) -> str:
    return words.replace("&", "&amp;").replace("<", "&lt;").replace('"', "&quot;")


def remind() -> None:
    """Writes all node attributes to the CIB again if this node's are missing there.

    When a node's controller dies, the other nodes delete the node's attributes from the CIB. The attribute manager
    still has the old values, so setting the same value again changes nothing there, and the attributes stay missing.
    Without promotion scores no replica is promoted. Pacemaker 3.0.0 has this problem; ClusterLabs/pacemaker#3801
    corrects it. A restarted controller begins with probes, so each probe of an agent calls this function.

    `attrd_updater --refresh` also writes attributes whose delay hasn't passed, such as those of `links`. So it runs
    only if the CIB lacks an attribute that the attribute manager has.
    """
    node = os.environ.get("OCF_RESKEY_CRM_meta_on_node") or os.uname().nodename  # noqa: SIM112
    state = _answer("cibadmin", "--query", "--xpath", f"//node_state[@uname='{node}']")
    volumes = [each for each in state.split("<lrm_resource ")[1:] if 'type="drbd"' in each.partition(">")[0]]
    scores = ["master-" + each.partition('id="')[2].partition('"')[0] for each in volumes]
    # Every node has a feature set. Pacemaker sets it when the node joins.
    for name in ("#feature-set", *scores) if state else ():
        if f'name="{name}"' not in state and "value=" in _answer("attrd_updater", "--query", f"--name={name}"):
            warn(f"the CIB lacks this node's {name}: writing all node attributes again")
            _answer("attrd_updater", "--refresh")
            return


def _answer(*command: str) -> str:
    """A program's output; empty if it fails."""
    import subprocess

    try:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=5)
    except (OSError, subprocess.TimeoutExpired):
        return ""
    return done.stdout if done.returncode == 0 else ""


def check_level() -> int:
    """The depth of a monitor (`OCF_CHECK_LEVEL`); 0 by default."""
    try:
        return int(os.environ.get("OCF_CHECK_LEVEL", "0"))
    except ValueError:
        raise ActionFailed("OCF_CHECK_LEVEL is not a number", ERR_CONFIGURED) from None


def systemctl(*arguments: str, patience: float | None = None) -> tuple[int, str]:
    """Runs systemctl and returns its exit status and its output.

    Raises:
        TimeoutError: it takes longer than `patience` seconds. systemd continues with the request.
    """
    import subprocess

    try:
        done = subprocess.run(
            ["systemctl", "--no-ask-password", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=patience,
        )
    except subprocess.TimeoutExpired:
        raise TimeoutError from None
    except FileNotFoundError:
        raise ActionFailed("systemctl isn't installed on this host", ERR_INSTALLED) from None
    return done.returncode, done.stdout.strip()


def patience() -> float:
    """Seconds that an action may wait: two thirds of its timeout, which leaves time to react."""
    return int(os.environ.get("OCF_RESKEY_CRM_meta_timeout", "60000")) / 1000 * 2 / 3  # noqa: SIM112


def extra_time(unit: str, usual_timeout: int) -> int:
    """Seconds for which a monitor waits once more for a late answer; 0 if a process of the unit is suspended.

    Slow nodes have monitors with a longer timeout than the usual one. A restart would only add to their load. The time
    isn't a parameter, because Pacemaker restarts all instances of a resource at once if a parameter changes.
    """
    if "OCF_RESKEY_CRM_meta_timeout" not in os.environ or has_suspended_process(unit):
        return 0
    return max(0, int(patience() - usual_timeout * 2 / 3))


def has_suspended_process(unit: str) -> bool:
    """Whether a signal has suspended a process of the unit. Its control group tells that without another process."""
    try:
        with open(f"{CONTROL_GROUPS}/{unit}/cgroup.procs") as file:
            return any(map(is_suspended, file.read().split()))
    except OSError:
        return False


def is_suspended(pid: str) -> bool:
    """Whether a signal has suspended the process: state T in proc_pid_stat(5)."""
    try:
        with open(f"/proc/{pid}/stat", "rb") as stat:
            return stat.read().rpartition(b")")[2].split()[0] == b"T"
    except (FileNotFoundError, ProcessLookupError):
        return False


def unit_state(unit: str) -> tuple[str, str]:
    """The ActiveState (active, inactive, failed, ...) and LoadState (loaded, not-found, ...) of a unit."""
    status, output = systemctl("show", "--property=ActiveState,LoadState", unit)
    if status != 0:
        raise ActionFailed(f"systemctl show {unit}: {output}")
    properties = dict(line.split("=", 1) for line in output.splitlines() if "=" in line)
    return properties["ActiveState"], properties["LoadState"]


def start_unit(unit: str, patience: float | None = None) -> None:
    """Starts a unit and waits until the service reports that it is ready (`Type=notify`).

    Raises:
        TimeoutError: it isn't ready after `patience` seconds. The start continues.
    """
    status, output = systemctl("start", unit, patience=patience)
    if status != 0 and systemctl("show", "--property=Result", "--value", unit)[1] == "start-limit-hit":
        # systemd has restarted the service by itself until it reached the unit's limit. Pacemaker counts separately.
        systemctl("reset-failed", unit)
        status, output = systemctl("start", unit, patience=patience)
    if status != 0:
        raise ActionFailed(f"systemctl start {unit}: {output}")


def stop_unit(unit: str, why: str, spent: float = 0) -> int:
    """Stops a unit. If its service doesn't answer (`why` has the reason), it is killed, as it would ignore SIGTERM.

    A unit that takes too long to stop is killed, too, because Pacemaker fences the node after a failed stop. systemd's
    own limit isn't enough: a service can extend it, as MariaDB does while it flushes. `spent` seconds of the action
    have passed already.
    """
    if why:
        active, loaded = unit_state(unit)
        if loaded == "not-found" or active in ("inactive", "failed"):
            return SUCCESS
        warn(f"{why}: killing it")
        systemctl("--no-block", "stop", unit)  # otherwise systemd could restart it
        systemctl("kill", "--signal=SIGKILL", unit)
    try:
        status, output = systemctl("stop", unit, patience=patience() - spent)
    except TimeoutError:
        warn(f"{unit} hasn't stopped within {patience():g} s: killing it")
        systemctl("kill", "--signal=SIGKILL", unit)
        status, output = systemctl("stop", unit)
    active, _ = unit_state(unit)
    if active not in ("inactive", "failed"):
        raise ActionFailed(
            f"systemctl stop {unit} ended with status {status}, and the unit is still {active}: {output}"
        )
    return SUCCESS


def is_empty(unit: str) -> bool:
    """Whether a unit has no process, because systemd has removed its control group.

    This takes no time. systemctl may take a minute on a node that boots, and a probe that takes too long counts as an
    active resource.
    """
    return os.path.isdir(CONTROL_GROUPS) and not os.path.exists(f"{CONTROL_GROUPS}/{unit}")


def judge_unit(unit: str, why: str) -> int:
    """The result for a service that doesn't answer: not running if its unit is stopped, else failed."""
    if is_empty(unit):
        return NOT_RUNNING
    active, loaded = unit_state(unit)
    if loaded == "not-found" or active in ("inactive", "failed"):
        return NOT_RUNNING
    raise ActionFailed(f"the unit is {active}, but {why}")


def validate_unit(unit: str) -> None:
    """Fails if systemd doesn't know the unit."""
    _, loaded = unit_state(unit)
    if loaded != "loaded":
        raise ActionFailed(f"the unit {unit} is {loaded}", ERR_INSTALLED)
