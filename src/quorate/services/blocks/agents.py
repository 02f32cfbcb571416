"""Quorate's resource agents on the hosts, and the settings of a systemd unit that such an agent starts."""

from quorate import node
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File

AGENTS = "/usr/lib/ocf/resource.d/quorate"

UNIT_SECTION = """\
[Unit]
# Pacemaker starts and stops this unit. Without the defaults systemd doesn't stop it at shutdown on its own account:
# it would come before Pacemaker, which then takes an orderly stop for a failure.
DefaultDependencies=no
# How often it may be started is Pacemaker's to count.
StartLimitIntervalSec=0
"""
"""The first section of the unit's drop-in."""


def restart_once(when: str) -> str:
    """The end of the drop-in, for a server whose clients have no other one. `when` is the value of `Restart=`."""
    return f"""\
# systemd restarts a killed server at once, and Pacemaker only after its next monitor. A server that fails again within
# a minute is left to Pacemaker, which may choose the other node.
Restart={when}
RestartSec=0

[Unit]
StartLimitIntervalSec=60
StartLimitBurst=2
"""


def python_agent(name: str) -> File:
    """The resource agent `ocf:quorate:NAME`. With `.py`, the part in Python of one that is a shell script."""
    return launcher(f"{AGENTS}/{name}", f"agents/{name.removesuffix('.py').replace('-', '_')}")


def shell_agent(name: str) -> File:
    """The resource agent `ocf:quorate:NAME`, if it is a shell script."""
    return File(f"{AGENTS}/{name}", (node.source(f"agents/{name.replace('-', '_')}.sh"),), mode=0o755)
