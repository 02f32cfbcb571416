"""The patches of libraries. Python loads this file at its start, as `sitecustomize`."""

from quorate.node.patches import broker_failover, entry_points, tls_errors

if __name__ == "sitecustomize":
    broker_failover.install()
    entry_points.install()
    tls_errors.install()
