"""Ends uploads of images while Ceph calls their pool nearly full.

A full OSD stops the writes of all its pools, and so those of all servers. Unlike a quota, this rule needs no size, and
refuses nothing while there is room.
"""

import json
import time
from importlib import import_module
from types import SimpleNamespace
from typing import Any

from quorate.node.patches.targets import requires, wraps

EVERY = 10.0
"""Seconds between two checks in an upload."""
POOLS = json.dumps({"prefix": "osd pool ls", "detail": "detail", "format": "json"})
FULL = {"nearfull", "backfillfull", "full"}

_connecting = requires("glance_store._drivers.rbd", "Store.get_connection")


@wraps("glance_store._drivers.rbd", "Store.add")
def _add(add: Any, self: Any, image_id: str, data: Any, *arguments: Any, **options: Any) -> Any:
    _require_room(self)  # in a full pool, the creation of the image would hang
    checked = time.monotonic()

    def read(length: int) -> Any:
        nonlocal checked
        if time.monotonic() - checked >= EVERY:
            _require_room(self)
            checked = time.monotonic()
        return data.read(length)

    return add(self, image_id, SimpleNamespace(read=read), *arguments, **options)


def _require_room(store: Any) -> None:
    """After the exception, Glance deletes the data, and answers with 413. A key that can't list pools can upload."""
    with store.get_connection(conffile=store.conf_file, rados_id=store.user) as ceph:
        error, answer, _ = ceph.mon_command(POOLS, b"")
    for pool in () if error else json.loads(answer):
        if pool["pool_name"] == store.pool and FULL & {*pool["flags_names"].split(",")}:
            raise import_module("glance_store.exceptions").StorageFull("Ceph is nearly full.")
