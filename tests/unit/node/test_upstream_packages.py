"""The patches with OpenStack's own packages. The first run downloads these into Quorate's cache.

`tests/lab/test_patches.py` has Debian's packages, except for Octavia.
"""

import os
import signal
import subprocess
import sys

import pytest
from tests.node_package import write_modules

from quorate.cluster.releases import EPOXY, GAZPACHO
from quorate.environments import collecting, lock
from quorate.node.patches import checking
from quorate.steps.host.patch_targets import patch_targets

pytestmark = pytest.mark.timeout(600)

LOCK = lock.shipped(GAZPACHO)
LIBRARY = os.path.relpath(GAZPACHO.library, GAZPACHO.environment)
OF_HOST = ("ssl", "uwsgi")
PACKAGES = {
    "dogpile": "dogpile-cache",
    "heat": "openstack-heat",
    "openstack": "openstacksdk",
    "openstack_dashboard": "horizon",
}
OCTAVIA_2025 = {
    "octavia": ("16.0.0", ("8bde81f14bc36bb14ffb43bfff816ff2d34aad2365797c1efe1ad4146b2cd578",)),
    "ovn-octavia-provider": ("8.0.0", ("ce1e3f97582624240b44dad4bc56513ad84303190b31b7b1a89fac2742844a6d",)),
}


def package_of(module):
    top = module.partition(".")[0]
    return PACKAGES.get(top, top.replace("_", "-"))


def unpack(packages, folder, *patterns):
    for archive in collecting.collect(LOCK, packages, print):
        subprocess.run(["tar", "-xf", archive, "-C", folder, "--wildcards", *patterns], check=True)


def mismatches(declared, packages, folder):
    unpack(packages, folder, "*.py")
    tree = checking.Tree(str(folder))
    assert declared
    return {each: found for each in declared if (found := tree.difference(*each[1:]))}


def test_each_target_is_in_the_locked_packages(tmp_path):
    declared = [each for each in patch_targets(GAZPACHO.name) if each[1] not in OF_HOST]
    packages = [*{LOCK.packages[package_of(module)] for _, module, _ in declared}, LOCK.packages["django"]]
    assert mismatches(declared, packages, tmp_path) == {}


def test_each_target_is_in_the_earlier_octavia(tmp_path):
    declared = [each for each in patch_targets(EPOXY.name) if package_of(each[1]) in OCTAVIA_2025]
    packages = [lock.Package(name, *wheel, ()) for name, wheel in OCTAVIA_2025.items()]
    assert mismatches(declared, packages, tmp_path) == {}


NO_CALLS = """\
import pytest
from openstack_dashboard.utils import futurist_utils
from quorate.node.patches.corrections import empty_calls
pytest.raises(ValueError, futurist_utils.call_functions_parallel)
empty_calls.permit_none.install()
print(futurist_utils.call_functions_parallel(), futurist_utils.call_functions_parallel(int))
"""


def test_horizon_runs_an_empty_list_of_calls(tmp_path):
    unpack([LOCK.packages["horizon"], LOCK.packages["futurist"]], tmp_path, "*futurist*")
    assert subprocess.check_output([sys.executable, "-c", NO_CALLS], cwd=tmp_path / LIBRARY) == b"() (0,)\n"


WITH_THREADS = """\
import signal, sys, time
from oslo_config import cfg
from oslo_service import backend
backend.init_backend(backend.BackendType.THREADING)
from oslo_service import service

sys.modules["__main__"].LIMIT = 2

class Worker(service.ServiceBase):
    stop = wait = reset = None

    def start(self):
        print("started", flush=True)
        time.sleep(3)  # longer than the limit, as for a database that is down
        print("has waited", flush=True)
        signal.raise_signal(signal.SIGSTOP)

def main():
    cfg.CONF([])
    service.launch(cfg.CONF, Worker(), no_fork=sys.argv[0] == "alone").wait()
"""


@pytest.mark.parametrize(("name", "then"), [("alone", ""), ("with-parent", "started\n")])
def test_a_frozen_worker_with_threads_is_ended(tmp_path, name, then):
    names = ("oslo-service", "oslo-concurrency", "fasteners", "cotyledon", "futurist")
    unpack([LOCK.packages[each] for each in names], tmp_path)
    (tmp_path / LIBRARY / "program.py").write_text(WITH_THREADS)
    write_modules(tmp_path / LIBRARY, "patches/launchers/hang_timer")
    command = [sys.executable, "-m", "quorate.node.patches.launchers.hang_timer", "program", name]
    with subprocess.Popen(command, cwd=tmp_path / LIBRARY, stdout=subprocess.PIPE, text=True, process_group=0) as run:
        try:
            assert [run.stdout.readline() for _ in range(3)] == ["started\n", "has waited\n", then]
        finally:
            os.killpg(run.pid, signal.SIGKILL)
