"""Which service moves first when a node fails or stops. All orders are advisory.

Pacemaker computes its actions again whenever DRBD changes a promotion score or a constraint, which each move of a
volume does several times. Before that it completes all actions that it has begun. So a slow action of another resource
lengthens the outage: the stop of a broker or an API, or the start of a fence device with a slow BMC.

- **A node that is stopped or put in standby** first gives up its volumes. Its other services stop when the volumes are
  active elsewhere. Its controller also runs until then, and if it is the coordinator, no other has to take over.
- **The API address** stops when those services have started elsewhere. Its stop waits for running requests, and they
  wait for these services. The programs that run on all nodes stop when the address has started elsewhere. A
  public address moves before the internal one: requests at it need other services.
- **Fence devices of a lost node** start last, so after its fencing. A device must therefore fence without being
  started. It does if the fencer has read it from the CIB (`cib.initial`).
"""

from collections.abc import Iterable, Iterator
from itertools import product

from quorate.services import front
from quorate.services.blocks.replicated_filesystem import clone_id
from quorate.services.database import mariadb
from quorate.services.parts import Clone, Order, Part, ServiceDesign, advisory, stop_after


def precedence(whole: Part, devices: Iterable[str]) -> Part:
    """The orders between the resources of all services.

    Args:
        whole: the parts of all services.
        devices: the ids of the fence devices.
    """
    moved_last = [service.resources[-1] for service in whole.services if service.volume]
    moved_last += [service.address_resource for service in whole.services if service.address_resource]
    moved_last += _api_addresses(whole)
    return Part(
        constraints=(
            *(advisory(first, device) for device in devices for first in moved_last),
            *(order for service in whole.services for order in _stops(service, whole)),
            *_front_moves(whole),
        )
    )


def _stops(service: ServiceDesign, whole: Part) -> Iterator[Order]:
    """Delays the stop of a service until the volumes of other services are active: first that of the database.

    No volume waits for a service that waits for it, so the orders form no loop.
    """
    if service.name == mariadb.NAME:
        return
    own = [each for each in service.resources if not service.volume or each != clone_id(service.volume)]
    for volume in whole.volumes:
        if volume.name == mariadb.NAME:
            yield from (stop_after(resource, mariadb.SERVER, "start") for resource in own)
        elif not service.volume:
            yield from (stop_after(resource, clone_id(volume.name), "promote") for resource in own)


def _front_moves(whole: Part) -> Iterator[Order]:
    """Places the move of the API address after the moves of services, and before the stops of other programs."""
    clones = (each for each in whole.resources if isinstance(each, Clone) and "promotable" not in each.meta)
    everywhere = {each.id for each in clones if each.meta.get("clone-max") != "1"}
    addresses = _api_addresses(whole)
    if front.PUBLIC_ADDRESS in addresses:
        yield stop_after(front.ADDRESS, front.PUBLIC_ADDRESS, "start")
    for address, service in product(addresses, whole.services):
        yield from (stop_after(each, address, "start") for each in service.resources if each in everywhere)
        if moved := service.active_resource if service.volume else service.address_resource:
            yield stop_after(address, moved, "start")


def _api_addresses(whole: Part) -> list[str]:
    return [each.id for each in whole.resources if each.id in (front.ADDRESS, front.PUBLIC_ADDRESS)]
