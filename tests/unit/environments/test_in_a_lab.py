"""A command has entered the lab's network when it finds that packages are missing."""

import os
import subprocess
import sys

import pytest

PROGRAM = """\
import pathlib, subprocess, sys
from quorate.lab import network
lab = network.Namespace("")
lab.path = pathlib.Path(sys.argv[1])
lab.enter(), lab.enter()
subprocess.run([*network.outside(), "readlink", "/proc/self/ns/net"])
"""


@pytest.mark.skipif(bool(os.geteuid()), reason="namespaces need root")
def test_a_download_uses_the_network_that_the_command_came_from():
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; cat"], **pipes) as lab:
        lab.stdout.readline()
        found = subprocess.check_output([sys.executable, "-c", PROGRAM, f"/proc/{lab.pid}/ns/net"])
    assert found == subprocess.check_output(["readlink", "/proc/self/ns/net"])
