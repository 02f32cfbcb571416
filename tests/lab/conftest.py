"""Tests on real nodes. They share four clusters, and run in the `ORDER` of their files.

`site` has only a database, on nodes that start with Debian and sshd alone. `openstack` is examples/lab.yaml, on nodes
with all packages. `reference` is examples/cloud-ceph.yaml with optional parts, in containers. `galera` is a database in
containers. Only one of these labs runs at a time, as two would compete for the processors.
"""

import contextlib
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from quorate.cluster.loading import load
from quorate.cluster.releases import RELEASES, Release
from quorate.design import work_out
from quorate.lab import Lab
from tests import times

from . import preloaded
from .recording import Recording, keep_journals
from .tutorial import FILE, Tutorial

QUORATE = Path(sys.executable).parent / "quorate"
EXAMPLES = Path(__file__).parents[2] / "examples"
CLUSTER_FILE = EXAMPLES / "database.yaml"
OPTIONAL_SERVICES = """\
  identity:
    openid: {issuer: "https://10.20.0.240/api/oidc", ca: lab, client_id: openstack, cli_client_id: openstack-cli}
  key-manager:
  object-store: {gateways: ["https://10.22.0.211:7443", "https://10.22.0.212:7443"], certificate_name: rgw.example.org}
"""
REFERENCE = (
    (EXAMPLES.parent / FILE)
    .read_text()
    .replace("  identity:\n", OPTIONAL_SERVICES)
    .replace("\nceph:\n", "\nceph:\n  volume_types: {fast: volumes-ssd}\n")
)
GALERA = """\
cluster: office
nodes: [ctl1, ctl2, ctl3]
token: 3s
metrics_port: 9664
services:
  database:
    replicated_by: galera
"""
ORDER = """
    interrupted_apply lab twin apply links slow_probe two_primaries power_loss must_fail production recover backup
    drills galera move_to_galera total_loss openstack planned_work wires converging volumes kernel_cloud stock_client
    takeover release new_release patches ceph_cloud key_manager token_cache audit_trail checklists openid stores
    own_settings features mac_ageing
    offerings first_tenant certificates accounts guests limits ceph_cloud_faults ceph_cloud_programs ceph_restore
    evacuation audit server_safety interrupted_work changes pinned_servers upgrade paths tutorial rotation
    ceph_to_local_disks hosts day_two containers saved_lab
"""
"""Files with the same lab follow each other, and those that change it for good come last. Others run at the end."""


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Recording(_after_failure))


def _after_failure(item: pytest.Function) -> list[Path]:
    sites = {*_UP, *(each for each in (item.funcargs or {}).values() if isinstance(each, Site))}
    folders = [keep_journals(each) for each in sites]
    if os.environ.get("QUORATE_TEST_SAVED") and {"reference", "galera", "openstack"} & {*item.fixturenames}:
        remove_labs()  # otherwise each later test would wait ten minutes for a node that this one has left off
    return folders


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Sorts and marks the tests of this folder. Without root they are skipped."""
    ranks = {Path(__file__).with_name(f"test_{name}.py"): rank for rank, name in enumerate(ORDER.split())}
    items.sort(key=lambda item: ranks.get(item.path, len(ranks)) if item.path.parent == Path(__file__).parent else -1)
    for item in items:
        if Path(__file__).parent in item.path.parents:
            item.add_marker("lab")
            if os.geteuid():
                item.add_marker(pytest.mark.skip(reason="NOT RUN: the lab needs root (namespaces, taps)"))


@dataclass(frozen=True)
class Site:
    """A cluster file, and commands as in a shell."""

    file: Path

    def quorate(self, *words: str, status: int | None = 0, timeout: float = 1200) -> subprocess.CompletedProcess[str]:
        """Runs `quorate WORDS` and checks its exit status."""
        argv = [QUORATE, *words, *["--verbose"] * (words[0] == "drill"), "--file", self.file]
        if words[0] in preloaded.COMMANDS:
            done = preloaded.run(argv, timeout)
        else:
            done = subprocess.run(argv, capture_output=True, text=True, timeout=timeout, check=False)
        answer = "(JSON)" if "json" in words else done.stdout
        print(f"$ quorate {' '.join(words)}  [{done.returncode}]\n{answer}{done.stderr}")
        times.record_steps(f"{self.file.stem}: {words[0]}", done.stderr)
        if status is not None:
            assert done.returncode == status, done.stdout + done.stderr
        assert "Traceback" not in done.stderr
        return done

    def json(self, *words: str, status: int | None = 0, timeout: float = 1200) -> Any:
        """The command's answer as data."""
        return json.loads(self.quorate(*words, "--output", "json", status=status, timeout=timeout).stdout)

    def on(self, node: str, *command: str, check: bool = True) -> str:
        """Runs a command on a node, as root. Like `quorate lab ssh`, without the second that it takes to start."""
        machines = Lab(self.state / "lab")
        argv = machines.namespace.argv(*machines.ssh_argv(node, (shlex.join(command),)))
        done = subprocess.run(argv, capture_output=True, text=True, errors="replace", timeout=120, check=False)
        if check:
            assert done.returncode == 0, f"{command} on {node}: {done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def sql(self, node: str, statements: str) -> str:
        """Runs SQL on a node's own server. Returns the rows without a header."""
        return self.on(node, "mariadb", "--skip-column-names", "--batch", "--execute", statements).strip()

    def python(self, *words: object) -> list[str]:
        """The command for Python in the lab's network."""
        return [*map(str, (QUORATE, "lab", "run", "--file", self.file, "--", sys.executable, *words))]

    def run(self, program: str, *words: str) -> str:
        """Runs a program of this folder in the lab's network, and returns what it prints."""
        command = self.python("-m", f"tests.lab.{program}", *words)
        return subprocess.check_output(command, cwd=EXAMPLES.parent, text=True, timeout=2400)

    def await_ready(self, limit: float = 600, but: str | tuple[str, ...] | None = None) -> Any:
        """Waits until the cluster is ready, except for conditions that begin with `but`."""
        deadline = time.monotonic() + limit
        while True:
            asked, status = time.monotonic(), self.json("status", status=None)
            missing = [each for each in status["missing"] if but is None or not each.startswith(but)]
            if not missing:
                return status
            if time.monotonic() > deadline:
                pytest.fail(f"not ready within {limit} s: {missing}\n{self._why_absent(status)}", pytrace=False)
            _pause(asked)

    def _why_absent(self, status: Any) -> str:
        """Diagnostics of the nodes that aren't members. After a run in CI there is no other source."""
        questions = (
            ("systemctl", "show", "--property=Id,ActiveState,SubState,Result,NRestarts", "corosync", "pacemaker"),
            ("systemctl", "list-jobs", "--no-pager"),
            ("corosync-cfgtool", "-n"),
            (
                "journalctl",
                "--boot",
                "--no-pager",
                "--output=short-monotonic",
                "--lines=60",
                "-u",
                "corosync",
                "-u",
                "pacemaker",
            ),
        )
        absent = [name for name, node in status["nodes"].items() if not node["online"]]
        return "\n".join(
            f"{node}: {' '.join(words)}\n{self.on(node, *words, check=False)}" for node in absent for words in questions
        )

    def pair(self) -> tuple[str, str]:
        """The active node of the database, once all is ready, and the standby."""
        active = self.await_ready()["active"]["database"]
        return active, {"ctl1": "ctl2", "ctl2": "ctl1"}[active]

    def role(self, node: str) -> str:
        """The role of DRBD on a node; `off` without an answer."""
        answer = self.on(node, "drbdadm", "role", "database", check=False)
        return answer.split("/")[0].strip() if "/" in answer else "off"

    def boot(self, node: str) -> str:
        """What changes with every start of a node; empty while it is down."""
        answer = self.on(node, "cat", "/proc/sys/kernel/random/boot_id", check=False).strip()
        return answer if re.fullmatch(r"[-0-9a-f]{36}", answer) else ""

    @property
    def release(self) -> Release:
        return RELEASES[load(self.file.read_bytes(), "").openstack]

    @property
    def state(self) -> Path:
        """The folder beside the file."""
        return self.file.with_suffix(".quorate")


@pytest.fixture(scope="session")
def bare_site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Three nodes with nothing but Debian and sshd; $QUORATE_TEST_SITE names the file of a lab that stays up."""
    if there := os.environ.get("QUORATE_TEST_SITE"):
        yield Site(Path(there))
        return
    yield from lab(tmp_path_factory.mktemp("site") / "lab.yaml", CLUSTER_FILE, "--bare")


@pytest.fixture(scope="session")
def site(bare_site: Site) -> Site:
    """The same after `apply`."""
    bare_site.quorate("apply")
    return bare_site


@pytest.fixture(scope="session")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Site]]:
    """Gives a lab by its name, and builds it unless it runs. $QUORATE_TEST_NAME names the file of one that stays up."""
    sites: dict[str, Site] = {}
    broken: set[str] = set()

    def get(name: str, text: str, build: Callable[[Site], None], file: str = "") -> Site:
        if there := os.environ.get(f"QUORATE_TEST_{name.upper()}"):
            return Site(Path(there))
        assert name not in broken, "an earlier test has failed to build this lab"
        if sites.get(name) not in _UP:
            sites[name] = _in_place_of_others(tmp_path_factory.mktemp(name) / (file or f"{name}.yaml"), text)
            broken.add(name)
            build(sites[name])
            broken.remove(name)
        return sites[name]

    yield get
    remove_labs()


def _deploy(site: Site, *options: str) -> None:
    site.quorate("lab", "up", *options)
    site.quorate("apply")


@pytest.fixture
def openstack(shared: Callable[..., Site]) -> Site:
    """An OpenStack control plane, ready."""
    return shared("lab", (EXAMPLES / "lab.yaml").read_text(), _deploy)


@pytest.fixture
def galera(shared: Callable[..., Site]) -> Site:
    return shared("galera", GALERA, lambda site: _deploy(site, "--nodes=containers", "--boot-delay=5"))


@pytest.fixture
def reference(shared: Callable[..., Site]) -> Site:
    """The cloud after the tutorial's `make cloud`, with its first server and a power cut.

    It has the release $QUORATE_TEST_RELEASE of OpenStack, if that is set.
    """
    release = os.environ.get("QUORATE_TEST_RELEASE")
    text = f"openstack: {release}\n{REFERENCE}" if release else REFERENCE
    if os.environ.get("QUORATE_TEST_SAVED"):
        return shared("ceph", text, _from_saved)
    return shared("ceph", text, _as_a_user, FILE)


def _as_a_user(site: Site) -> None:
    tutorial = Tutorial(site.file)
    tutorial.check_out()
    tutorial.follow("Build it")


def _from_saved(site: Site) -> None:
    """Restores the cloud from the folder $QUORATE_TEST_SAVED, and keeps that copy at the present code."""
    (folder := Path(os.environ["QUORATE_TEST_SAVED"]).absolute()).mkdir(mode=0o700, parents=True, exist_ok=True)
    site.state.mkdir(mode=0o700)
    (site.state / "saved-labs").symlink_to(folder)
    name = saved_name(site.file.read_bytes())
    if site.quorate("lab", "restore", name, status=None).returncode:
        site.quorate("lab", "down")
        site.quorate("demo", timeout=2300)
    else:
        site.quorate("init")
        make_ready(site)
        if not site.json("apply")["changed"]:
            return
    site.quorate("lab", "save", name, "--replace")
    make_ready(site)


def saved_name(text: bytes) -> str:
    """It changes with the packages, because a lab can't install any."""
    packages = [sorted(each.packages) for each in work_out(load(text, "")).all_hosts.values()]
    return f"reference-{hashlib.sha256(repr((text, packages)).encode()).hexdigest()[:8]}"


def make_ready(site: Site) -> None:
    """Waits for the end of a recovery, and clears its failures."""
    status = site.await_ready(but="A failed action")
    site.on("ctl1", "crm_resource", "--cleanup")
    if status["missing"]:
        site.await_ready()


@pytest.fixture(params=["reference", pytest.param("openstack", marks=pytest.mark.long)])
def any_cloud(request: pytest.FixtureRequest) -> Site:
    """For tests that need no kernel. CI has time for one of the two labs."""
    return request.getfixturevalue(request.param)


@contextlib.contextmanager
def running(*words):
    with subprocess.Popen([QUORATE, *words], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.terminate()


def await_that(condition: Callable[[], bool], what: str, limit: float = 180) -> None:
    """Polls a condition until it is true."""
    deadline = time.monotonic() + limit
    while (asked := time.monotonic()) and not condition():
        assert time.monotonic() < deadline, f"not within {limit} s: {what}"
        _pause(asked)


def _pause(asked: float) -> None:
    """Between two polls. An expensive one would take the processors from the work that it waits for."""
    time.sleep(min(max(0.5, time.monotonic() - asked), 5))


def assert_quick_without_changes(site: Site) -> None:
    """`apply` finds nothing to do, in seconds; the fastest run counts, as monitors share the nodes' processors."""
    for _ in range(4):
        run = site.json("apply")
        assert not run["changed"]
        if run["seconds"] < 20:
            return
    pytest.fail(f"`apply` without changes took {run['seconds']:.0f} s")


OBJECTIVES = "objectives: {default: {downtime: 180s}}\n"
"""Test machines differ by a factor of two and more. What must hold on each is the rest; docs/ has the seconds."""

_UP: dict[Site, float] = {}
"""The running lab, with the time of its start."""


def remove_labs() -> None:
    while _UP:
        site, began = _UP.popitem()
        site.quorate("lab", "down")
        times.record("lab", f"{site.file.parent.name}/{site.file.name}", time.monotonic() - began)


def _in_place_of_others(file: Path, example: str) -> Site:
    text = example.partition("objectives:")[0]
    of_servers = "}, servers: {downtime: 300s}}" if "evacuate: true" in text else "}}"
    file.parent.mkdir(exist_ok=True)
    file.write_text(text + OBJECTIVES.replace("}}", of_servers))
    remove_labs()
    _UP[Site(file)] = time.monotonic()
    return Site(file)


def lab(file: Path, example: Path, *options: str) -> Iterator[Site]:
    """A lab for an example. Stops any other lab first."""
    site = _in_place_of_others(file, example.read_text())
    try:
        site.quorate("lab", "up", *options)
        yield site
    except (AssertionError, GeneratorExit):  # the second: an exception has ended the caller's loop
        keep_journals(site)
        raise
    finally:
        if site in _UP:
            remove_labs()
        elif Lab(site.state / "lab").exists():
            site.quorate("lab", "down")
