"""Quorate's patches and programs with the real Nova, in the harness of Nova's functional tests: `make nova`.

The API, the conductor, the scheduler, Placement and the compute managers run in this process, on SQLite. Neutron
and Glance are Nova's own fakes. Nova needs its own versions of many libraries, so these tests have a virtual
environment for each release.

cloud       the base of all tests: nodes, their power, and the passing of time
machines    messages and steps, in an order that a seed decides
hypervisor  a model of libvirt, with disks
cinder      a model of Cinder
commands    `maintain` and `restore` on that cloud
invariants  what must hold when all work has ended
forks       many trials from one set-up
"""

import sys
from importlib import import_module
from pathlib import Path

sys.path += map(str, Path(__file__).parents[2].glob(".venv/lib/*/site-packages"))  # for Quorate's commands
import_module("nova.tests.functional")  # prepares the standard library for eventlet, so it must come first
# It needs a newer `cryptography` than Nova, and no test has SSH.
sys.modules["asyncssh"] = import_module("unittest.mock").MagicMock()
