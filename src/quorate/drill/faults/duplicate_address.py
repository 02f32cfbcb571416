"""A fault of the clients' network: another host uses the address of a service (duplicate address).

No cluster can prevent that. Clients may get errors, and nothing worse. Service must return soon after the other host is
removed: neighbours keep the last announcement of an address (RFC 826, "Packet Reception").
"""

from quorate.drill.faults.fault import DURATION, Fault, Tools
from quorate.drill.faults.targets import Target


async def _add_host(tools: Tools, target: Target) -> None:
    assert tools.network
    await tools.network.impersonate(target.address)


async def _remove_host(tools: Tools, _target: Target) -> None:
    assert tools.network
    await tools.network.banish()


STRANGER = Fault(
    name="stranger",
    needs=("network",),
    description="another host claims the address of {service} and refuses connections",
    inject=_add_host,
    heal=_remove_host,
    targets_service=True,
    service_needs="address",
    lasts=DURATION,
    visible_to_clients=True,
    hidden_from_status=True,
    default_targets=("active:*",),
)
