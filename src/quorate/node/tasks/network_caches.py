"""Makes Nova read the ports and floating IPs of servers from Neutron again. Run it as Neutron's user, with its Python.

Nova keeps a copy of them, and updates it only after an event from Neutron. Stdin has the IDs of the servers.
"""

import sys
from importlib import import_module

AT_ONCE = 50


def main() -> None:
    """Reads Neutron's options from the command line."""
    options = import_module("neutron.common.config")
    options.register_common_config_options()
    options.init(sys.argv[1:])
    nova = import_module("neutron.notifiers.nova").Notifier()._get_nova_client()
    events = [{"name": "network-changed", "server_uuid": each} for each in sys.stdin.read().split()]
    for first in range(0, len(events), AT_ONCE):
        nova.server_external_events.create(events[first : first + AT_ONCE])


if __name__ == "__main__":
    main()
