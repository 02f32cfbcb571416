"""The probe of each service."""

from collections.abc import Callable, Mapping
from pkgutil import resolve_name

from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.services import SERVICES

PROBES: Mapping[str, Callable[[ProbeContext], Probe]] = {
    name: resolve_name(f"{__package__}.{each.probe}") for name, each in SERVICES.items() if each.probe
}
"""By the name of the service."""
OF_FIRST_SERVER = tuple(name for name, each in SERVICES.items() if each.probe_needs_server)
"""The services whose probe needs the first server with its volume."""
