"""The real stevedore finds the same plugins with the patch."""

import json
import subprocess
import sys

from tests import node_package

from quorate.services import messaging

PROGRAM = "import json, stevedore._cache as c; f = c._build_cacheable_data; print(json.dumps([f.__name__, f()]))"


def test_the_list_of_plugins_is_unchanged(tmp_path):
    (_, original), (name, patched) = (
        json.loads(subprocess.check_output([sys.executable, "-c", PROGRAM], env={"PYTHONPATH": path}))
        for path in ("", node_package.install(tmp_path, messaging.FAILOVER))
    )
    assert name == "by_group"
    assert patched["groups"]["console_scripts"]
    assert patched["groups"] == original["groups"]
