"""nova-compute while the controllers start. Small modules stand for Nova's, and make the client of Placement twice."""

import subprocess
import sys
from pathlib import Path

import pytest
from tests.node_package import NO_PATCH, write_modules

from quorate import node

MODULES = {
    "nova/compute/manager.py": "class ComputeManager:\n    init_host = None\n",
    "nova/objects.py": "",
    "nova/virt/libvirt/host.py": "class Host:\n    get_connection = None\n",
    "nova/cmd/compute.py": "from nova.scheduler.client import report\n"
    "def main():\n    print(report.SchedulerReportClient())\n    print(report.SchedulerReportClient())\n",
    "nova/scheduler/client/report.py": "import os\nfrom keystoneauth1 import exceptions as login\n"
    "from openstack import exceptions as sdk\n"
    "answers = os.environ['ANSWERS'].split()\n"
    "class SchedulerReportClient:\n"
    "    def __init__(self):\n"
    "        answer = answers.pop(0)\n"
    "        if answer != 'works':\n            raise getattr(login, answer, None) or getattr(sdk, answer)\n"
    "    def __str__(self):\n        return 'with Placement'\n",
    "oslo_log/log.py": "class getLogger:\n    def __init__(self, name):\n        pass\n"
    "    def warning(self, text, *values):\n        print(text % values)\n",
    "keystoneauth1/exceptions.py": "class HttpServerError(Exception): pass\n"
    "class ServiceUnavailable(HttpServerError):\n    def __str__(self):\n        return 'no server'\n"
    "class ConnectFailure(Exception): pass\nclass ConnectTimeout(Exception): pass\n"
    "class Unauthorized(Exception): pass\n",
    "openstack/exceptions.py": "class NotSupported(Exception): pass\n",
}


def run(folder: Path, answers: str) -> subprocess.CompletedProcess[str]:
    for path, content in MODULES.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(content)
        (folder / path.partition("/")[0] / "__init__.py").touch()  # otherwise one that is installed comes first
    patches = ("neutron_retries", "compute_identity", "compute_record", "snapshot_locations")
    patches += ("shared_disks", "stale_calls", "paused_servers")
    write_modules(folder, "patches/compute_node", {f"patches/{name}": NO_PATCH for name in patches})
    text = node.source("patches/compute_node")
    assert "\nINTERVAL = 5\n" in text
    (folder / "entry.py").write_text(text.replace("\nINTERVAL = 5\n", "\nINTERVAL = 0\n"))
    argv, environment = [sys.executable, folder / "entry.py"], {"ANSWERS": answers}
    return subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=60)


def test_it_waits_until_placement_has_a_server(tmp_path: Path) -> None:
    done = run(tmp_path, "ConnectFailure ServiceUnavailable NotSupported works works")
    assert done.stdout.splitlines() == [
        "Waiting for Placement: ",
        "Waiting for Placement: no server",
        "Waiting for Placement: ",
        "with Placement",
        "with Placement",
    ], done.stderr


@pytest.mark.parametrize("answers", ["Unauthorized works", "works ServiceUnavailable works"])
def test_wrong_passwords_and_later_failures_are_errors(tmp_path: Path, answers: str) -> None:
    done = run(tmp_path, answers)
    assert done.returncode == 1
    assert answers.split()[-2] in done.stderr
