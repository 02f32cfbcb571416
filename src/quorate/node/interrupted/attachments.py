"""Makes Nova and Cinder agree with the volumes of a domain.

An interrupted request leaves a volume as reserved, attaching or detaching, and an interrupted move leaves a second
attachment. Cinder then refuses each further request for that volume, even that of an evacuation.
"""

import contextlib
import json
from collections.abc import Iterator, Sequence
from datetime import datetime
from importlib import import_module
from typing import Any

from quorate.node.interrupted.in_nova import errors, is_abandoned, last_change, log, objects

RESERVED, ATTACHING, DETACHING = UNFINISHED = "reserved", "attaching", "detaching"


def unfinished(manager: Any, context: Any, servers: Sequence[Any]) -> Iterator[tuple[Any, str]]:
    """The servers with an abandoned request, each with its volume."""
    owners = {each.uuid: each for each in servers}
    every = objects().BlockDeviceMappingList.get_by_instance_uuids(context, [*owners]) if owners else ()
    devices = [each for each in every if each.volume_id]
    changed = {
        volume.id: datetime.fromisoformat(volume.updated_at or volume.created_at)
        for status in (UNFINISHED if devices else ())
        for volume in _cinder(context).volumes.list(search_opts={"all_tenants": 1, "status": status})
    }
    present = {each: _volumes(manager, owners[each]) for each in {device.instance_uuid for device in devices}}
    for each in devices:
        if (own := present[each.instance_uuid]) is None:
            continue
        is_unfinished = each.volume_id in changed or each.volume_id not in own or not _was_connected(each)
        latest = max(last_change(each), changed.get(each.volume_id, datetime.min))
        if is_unfinished and is_abandoned(latest, manager.quorate_started):
            yield owners[each.instance_uuid], each.volume_id


def settle(manager: Any, context: Any, server: Any, volume: str) -> None:
    """A volume stays attached if the domain has it."""
    device = objects().BlockDeviceMapping.get_by_volume_and_instance(context, volume, server.uuid)
    if (present := _volumes(manager, server)) is None:
        return
    if volume in present:
        log().warning("Volume %s stays attached after an interrupted request", volume, instance=server)
        _attach(manager, context, server, device)
    elif not _was_connected(device):
        log().warning("Undoing the interrupted attachment of volume %s", volume, instance=server)
        _forget(manager, context, server, device)
    else:
        _finish_detachment(manager, context, server, device)


def before_resume(manager: Any, context: Any, server: Any) -> None:
    """Nova would give the domain a volume again that Cinder may have passed on."""
    if (present := _volumes(manager, server)) is not None:
        for each in server.get_bdms():
            if each.volume_id and each.volume_id not in present and _was_connected(each):
                _finish_detachment(manager, context, server, each)


def follow(manager: Any, context: Any, server: Any) -> None:
    """Leaves one attachment for each volume: that of the server's host. Another node can only reserve it."""
    for each in server.get_bdms():
        if each.volume_id and _was_connected(each):
            _attach(manager, context, server, each)


def before_evacuation(manager: Any, context: Any, server: Any) -> None:
    """Ends the requests that the dead node or an earlier attempt has left. Volumes in use stay attached."""
    for device in (each for each in server.get_bdms() if each.volume_id):
        if not _was_connected(device) and not device.is_root:
            _forget(manager, context, server, device)
        elif not _is_settled(context, server, device):
            _attach(manager, context, server, device)


def _finish_detachment(manager: Any, context: Any, server: Any, device: Any) -> None:
    """For a volume that the domain lacks."""
    if device.is_root:
        return
    if not _attachments(context, server, device) or _cinder(context).volumes.get(device.volume_id).status == DETACHING:
        log().warning("Finishing the interrupted detachment of volume %s", device.volume_id, instance=server)
        manager._detach_volume(context, device, server)


def _volumes(manager: Any, server: Any) -> set[str] | None:
    """Those of the domain; None without one."""
    try:
        return {each.serial for each in manager.driver._host.get_guest(server).get_all_disks()}
    except errors().InstanceNotFound:
        return None


def _is_settled(context: Any, server: Any, device: Any) -> bool:
    volume = _cinder(context).volumes.get(device.volume_id)
    return volume.status == "in-use" and [*_attachments(context, server, device)] == [device.attachment_id]


def _attach(manager: Any, context: Any, server: Any, device: Any) -> None:
    """An attachment exists at each moment, so no other server can take the volume."""
    api, known = manager.volume_api, _attachments(context, server, device)
    for each in (each for each, status in known.items() if status == ATTACHING):
        api.attachment_complete(context, each)  # only then does Cinder show its host
    volume = _cinder(context).volumes.get(device.volume_id)
    if volume.status == DETACHING:
        api.roll_detaching(context, volume.id)
    hosts = {each["attachment_id"]: each["host_name"] for each in volume.attachments}
    # An attachment has its host before it has its connection. If Cinder's API fails in between, it never gets one.
    own = (each for each in known if hosts.get(each) == server.host)
    ready = [each for each in own if api.attachment_get(context, each)["connection_info"]]
    usable = ready or [each for each, status in known.items() if status == RESERVED]
    if device.attachment_id not in usable:
        device.attachment_id = usable[0] if usable else api.attachment_create(context, volume.id, server.uuid)["id"]
        device.save()
    for each in known.keys() - {device.attachment_id}:
        api.attachment_delete(context, each)
    if server.host == manager.host and not ready:
        connector = manager.driver.get_volume_connector(server)
        api.attachment_update(context, device.attachment_id, connector, device.device_name)
    elif not ready:
        return
    found = api.attachment_get(context, device.attachment_id)["connection_info"]
    shared = {"multiattach": True} if volume.multiattach else {}
    device.connection_info = json.dumps({"serial": volume.id, **found, **shared})
    device.save()
    api.attachment_complete(context, device.attachment_id)


def _forget(manager: Any, context: Any, server: Any, device: Any) -> None:
    for each in _attachments(context, server, device):
        with contextlib.suppress(errors().VolumeAttachmentNotFound):
            manager.volume_api.attachment_delete(context, each)
    device.destroy()


def _attachments(context: Any, server: Any, device: Any) -> dict[str, str]:
    """Their states, by ID. Nova's own function lists only those of the context's project."""
    wanted = {"all_tenants": 1, "instance_id": server.uuid, "volume_id": device.volume_id}
    return {each.id: each.status for each in _cinder(context).attachments.list(search_opts=wanted)}


def _was_connected(device: Any) -> bool:
    return bool(json.loads(device.connection_info or "null"))


def _cinder(context: Any) -> Any:
    return import_module("nova.volume.cinder").cinderclient(context, "3.44", skip_version_check=True)
