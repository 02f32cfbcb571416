"""Neutron's entry point in a real uWSGI. Small modules stand for Neutron's, and print which process calls them."""

import re
import subprocess
from collections import defaultdict
from pathlib import Path

import pytest
from tests import uwsgi
from tests.node_package import COLD, NO_PATCH, write_modules

from quorate import node
from quorate.cluster.loading import load
from quorate.services import network

MODULES = {
    "neutron_lib/callbacks/registry.py": "import os\ndef publish(_, event, trigger):\n    print(event, os.getpid())\n",
    "neutron_lib/callbacks/events.py": "BEFORE_SPAWN, AFTER_INIT = 'prepared', 'connected'\n",
    "neutron_lib/callbacks/resources.py": "PROCESS = 'process'\n",
    "neutron_lib/db/api.py": "import os\n"
    "class get_context_manager:\n    def dispose_pool(self):\n        print('disposed', os.getpid())\n",
    "neutron/server/__init__.py": "def boot_server(load):\n    return load()\n",
    "neutron/api/wsgi.py": "class WorkerService:\n    pass\n",
    "neutron/common/wsgi_utils.py": "FIRST_WORKER_ID = 1\n",
    "neutron/plugins/ml2/drivers/ovn/mech_driver/mech_driver.py": "class OVNMechanismDriver:\n"
    "    def _setup_hash_ring(self):\n        pass\n",
    "futurist/__init__.py": "",
    "futurist/_thread.py": "class ThreadWorker:\n    MAX_IDLE_FOR = 1\n",
    "neutron/common/config.py": "import os\n"
    "def load_paste_app(name):\n    print('loaded', os.getpid())\n    return lambda environ, start: []\n",
}


@pytest.mark.needs(*uwsgi.PROGRAMS)
def test_the_program_is_loaded_once_and_each_process_connects(tmp_path: Path) -> None:
    for path, content in MODULES.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(content)
    unpatched = {f"patches/corrections/{name}": NO_PATCH for name in ("guest_resolvers", "newer_routers")}
    write_modules(tmp_path, "patches/launchers/network_api", COLD | unpatched)
    (tmp_path / "entry.py").write_text(node.source("patches/launchers/network_api"))
    services = "{database: , messaging: , identity: , network: }"
    cluster = load(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {services}\n".encode(), "lab.yaml")
    assert cluster.services.network
    part = network.blueprint(cluster.services.network, cluster)
    argv = uwsgi.command(part, "network-api", tmp_path / "entry.py", f"{tmp_path}/socket")
    processes = int(re.findall(r"^processes = (\d+)$", (tmp_path / "entry.ini").read_text(), re.MULTILINE)[0])

    calls = defaultdict(list)
    environment = {"PYTHONPATH": str(tmp_path), "PYTHONUNBUFFERED": "1"}
    with subprocess.Popen(
        argv, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    ) as process:
        assert process.stdout
        seen = []
        for line in process.stdout:
            seen.append(line)
            if found := re.fullmatch(r"(loaded|prepared|disposed|connected) (\d+)\n", line):
                calls[found[1]].append(int(found[2]))
            if len(calls["connected"]) == processes:
                break
        process.kill()
    assert calls["loaded"] == calls["prepared"] == [process.pid], "".join(seen)
    assert len(set(calls["connected"])) == processes
    assert sorted(calls["disposed"]) == sorted(calls["connected"])
    assert process.pid not in calls["connected"]
