"""Nova's conductor and scheduler in one program. Small modules stand for Nova's, and print what is called."""

import subprocess
import sys
from pathlib import Path

import pytest
from tests.node_package import NO_PATCH, write_modules

from quorate import node

MODULES = {
    "nova/cmd/conductor.py": "print('loaded')\nclass rpcapi:\n    RPC_TOPIC = 'conductor'\n",
    "nova/cmd/scheduler.py": "class rpcapi:\n    RPC_TOPIC = 'scheduler'\n",
    "nova/conf.py": "class Group:\n    workers = 2\nCONF = {'conductor': Group, 'scheduler': Group}\n",
    "nova/config.py": "def parse_args(argv):\n    pass\n",
    "nova/objects.py": "def register_all():\n    pass\nclass Service:\n    enable_min_version_cache = register_all\n",
    # Each service logs in to Placement when it is made, and tolerates only a refused connection.
    "nova/service.py": "from keystoneauth1.exceptions import ConnectFailure\n"
    "from nova.scheduler.client import report\n"
    "class Service:\n"
    "    @staticmethod\n"
    "    def create(binary, topic):\n"
    "        try:\n            print(binary, report.report_client_singleton())\n"
    "        except ConnectFailure as error:\n            print(binary, 'without Placement:', error)\n"
    "        return topic\n",
    "nova/scheduler/client/report.py": "import os\nfrom keystoneauth1 import exceptions as login\n"
    "from openstack import exceptions as sdk\n"
    "answers = {'503': login.ServiceUnavailable, 'no version': sdk.NotSupported, '401': login.Unauthorized}\n"
    "def report_client_singleton():\n"
    "    if error := answers.get(os.environ['ANSWER']):\n        raise error('no server')\n"
    "    return 'with Placement'\n",
    "keystoneauth1/exceptions.py": "class ConnectFailure(Exception): pass\nclass ServiceUnavailable(Exception): pass\n"
    "class Unauthorized(Exception): pass\n",
    "openstack/exceptions.py": "class NotSupported(Exception): pass\n",
    "oslo_log/log.py": "def setup(conf, name):\n    pass\n",
    "oslo_service/service.py": "class ProcessLauncher:\n"
    "    def __init__(self, conf, wait_interval, restart_method):\n        pass\n"
    "    def launch_service(self, server, workers):\n        print('started', server, workers)\n"
    "    def wait(self):\n        print('waited')\n",
}


PACKAGES = {path.partition("/")[0] for path in MODULES}


def run(folder: Path, answer: str) -> subprocess.CompletedProcess[str]:
    for path, content in MODULES.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(content)
    for package in PACKAGES:  # otherwise one that is installed comes first
        (folder / package / "__init__.py").touch()
    patches = {"hang_timer": "print('timer')", "neutron_retries": "pass", "lost_builds": "print('task')"}
    texts = {f"patches/{name}": NO_PATCH.replace("pass", body) for name, body in patches.items()}
    texts["patches/evacuation_records"] = "def guard_claims():\n    pass\n"
    write_modules(folder, "patches/compute_workers", texts)
    (folder / "entry.py").write_text(node.source("patches/compute_workers"))
    argv, environment = [sys.executable, folder / "entry.py"], {"ANSWER": answer}
    return subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=60)


@pytest.mark.parametrize(
    ("answer", "found"),
    [
        ("200", "with Placement"),
        ("503", "without Placement: no server"),  # from Identity
        ("no version", "without Placement: no server"),  # the SDK's error for a 503 from Placement
    ],
)
def test_both_start_whether_placement_has_a_server_or_not(tmp_path: Path, answer: str, found: str) -> None:
    done = run(tmp_path, answer)
    assert done.stdout.splitlines() == [
        "loaded",
        "timer",
        "task",
        f"nova-conductor {found}",
        "started conductor 2",
        f"nova-scheduler {found}",
        "started scheduler 2",
        "waited",
    ], done.stderr


def test_a_wrong_password_is_an_error(tmp_path: Path) -> None:
    done = run(tmp_path, "401")
    assert done.returncode == 1
    assert "Unauthorized" in done.stderr
