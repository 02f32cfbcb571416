"""The patches of libraries. Python loads this file at its start, as `sitecustomize`."""

from quorate.node.patches.corrections import broker_failover, tls_errors
from quorate.node.patches.savings import entry_points

if __name__ == "sitecustomize":
    broker_failover.always_switch.install_at_import()
    entry_points.by_group.install_at_import()
    tls_errors.clearing.install_at_import()
