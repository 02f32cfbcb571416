"""Neutron's other programs in one. Small modules stand for Neutron's, and print what is called."""

import subprocess
import sys
from pathlib import Path

import pytest
from tests.node_package import NO_PATCH, write_modules

from quorate import node

SERVER = "class server:\n    boot_server = staticmethod(lambda work: work())\n"
MODULES = {
    "neutron/cmd/eventlet/server.py": f"print('eventlet')\n{SERVER}",
    "neutron/cmd/server.py": f"print('threads')\n{SERVER}",
    "neutron/plugins/ml2/drivers/ovn/mech_driver/ovsdb/maintenance.py": "class DBInconsistenciesPeriodics:\n"
    "    def __init__(self, ovn_client):\n        pass\n",
    "neutron/manager.py": "def init():\n    print('loaded')\n",
    "neutron/api/extensions.py": "class PluginAwareExtensionManager:\n"
    "    get_instance = classmethod(lambda cls: cls())\n"
    "    def extend_resources(self, version, attributes):\n        print('extended')\n",
    "neutron_lib/api/attributes.py": "RESOURCES = {}\n",
    "neutron/service.py": "class Launcher:\n    def wait(self):\n        print('waited')\n"
    "def start_plugins_workers():\n    print('started')\n    return Launcher()\n",
}


@pytest.mark.parametrize(("release", "backend"), [("2025.1", "eventlet"), ("2026.1", "threads")])
def test_the_plugins_are_loaded_once_for_all_workers(tmp_path: Path, release: str, backend: str) -> None:
    for path, content in MODULES.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(content)
    unpatched = {f"patches/corrections/{name}": NO_PATCH for name in ("guest_resolvers", "newer_routers")}
    write_modules(tmp_path, "patches/launchers/network_workers", unpatched)
    chosen = f"from quorate.node.patches import targets\ntargets.release = lambda: {release!r}\n"
    (tmp_path / "entry.py").write_text(chosen + node.source("patches/launchers/network_workers"))
    done = subprocess.run([sys.executable, tmp_path / "entry.py"], capture_output=True, text=True, timeout=60)
    assert done.stdout.splitlines() == [backend, "loaded", "extended", "started", "waited"], done.stderr
