"""Quorate's patches and programs with the real Nova, in the harness of Nova's functional tests: `make nova`.

The API, the conductor, the scheduler, Placement and the compute managers run in this process, on SQLite. The
hypervisor, Neutron, Cinder and Glance are Nova's own fakes. Nova needs its own versions of many libraries, so these
tests have their own virtual environment.
"""

import nova.tests.functional  # noqa: F401  prepares the standard library for eventlet, so it must come first
