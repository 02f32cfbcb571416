#!/usr/bin/python3
"""Heat's engine."""

import sys
from importlib import import_module

from quorate.node.patches.corrections import template_sources
from quorate.node.patches.launchers import hang_timer
from quorate.node.patches.targets import install

if __name__ == "__main__":
    engine = import_module("heat.cmd.engine")  # chooses eventlet or threads
    install(hang_timer, template_sources)
    sys.exit(engine.main())
