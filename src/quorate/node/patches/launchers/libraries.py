"""The patches of libraries. Python loads this file at its start, as `sitecustomize`."""

from quorate.node.patches.corrections import broker_failover, tls_errors
from quorate.node.patches.savings import entry_points
from quorate.node.patches.targets import requires

verified_brokers = requires("oslo_messaging._drivers.impl_rabbit", "Connection._get_ssl_server_hostname", only="2026.1")
"""Before 17.3.2, oslo.messaging may ignore `ssl_enforce_hostname_verification`. Only `checking` reads this."""

if __name__ == "sitecustomize":
    broker_failover.always_switch.install_at_import()
    entry_points.by_group.install_at_import()
    tls_errors.clearing.install_at_import()
