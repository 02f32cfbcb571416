"""The real stevedore finds the same plugins with the patch."""

import json
import subprocess
import sys

from tests import node_package

from quorate.services import messaging

PROGRAM = """
import json
from stevedore._cache import _build_cacheable_data as build
print(json.dumps([hasattr(build, "__wrapped__"), build()]))
"""


def test_the_list_of_plugins_is_unchanged(tmp_path):
    (_, original), (is_patched, patched) = (
        json.loads(subprocess.check_output([sys.executable, "-c", PROGRAM], env={"PYTHONPATH": path}))
        for path in ("", node_package.install(tmp_path, messaging.FAILOVER))
    )
    assert is_patched
    assert patched["groups"]["console_scripts"]
    assert patched["groups"] == original["groups"]
