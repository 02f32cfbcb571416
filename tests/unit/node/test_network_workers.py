"""Neutron's other programs in one. Small modules stand for Neutron's, and print what is called."""

import subprocess
import sys
from pathlib import Path

from tests.node_package import NO_PATCH, write_modules

from quorate import node

MODULES = {
    "neutron/cmd/eventlet/server.py": "print('prepared for eventlet')\n"
    "class server:\n    boot_server = staticmethod(lambda work: work())\n",
    "neutron/manager.py": "def init():\n    print('loaded')\n",
    "neutron/api/extensions.py": "class PluginAwareExtensionManager:\n"
    "    get_instance = classmethod(lambda cls: cls())\n"
    "    def extend_resources(self, version, attributes):\n        print('extended')\n",
    "neutron_lib/api/attributes.py": "RESOURCES = {}\n",
    "neutron/service.py": "class Launcher:\n    def wait(self):\n        print('waited')\n"
    "def start_plugins_workers():\n    print('started')\n    return Launcher()\n",
}


def test_the_plugins_are_loaded_once_for_all_workers(tmp_path: Path) -> None:
    for path, content in MODULES.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(content)
    write_modules(tmp_path, "patches/launchers/network_workers", {"patches/corrections/guest_resolvers": NO_PATCH})
    (tmp_path / "entry.py").write_text(node.source("patches/launchers/network_workers"))
    done = subprocess.run([sys.executable, tmp_path / "entry.py"], capture_output=True, text=True, timeout=60)
    assert done.stdout.splitlines() == ["prepared for eventlet", "loaded", "extended", "started", "waited"], done.stderr
