"""Lets the processes of an API share the memory of the loaded program. uWSGI imports it before the program.

A new process shares all memory with its parent, until one of them writes. Python's garbage collector writes to each
object that it examines. So the first collection in a process would copy the whole program: 100 MB for Neutron, in each
of eight processes. Frozen objects are never examined.
"""

import gc
from importlib import import_module
from typing import Any

uwsgi: Any = import_module("uwsgi")


def share() -> None:
    """Excludes what a new process has from its parent from its garbage collections."""
    gc.freeze()
    gc.enable()


gc.disable()  # the parent only loads the program, and nearly nothing of that is garbage
uwsgi.post_fork_hook = share
