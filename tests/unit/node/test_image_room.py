"""Uploads of images leave room in Ceph and on the controllers. Stubs stand for Glance and Ceph."""

import contextlib
import io
import json
import shutil
import sys
from types import SimpleNamespace

import pytest

from quorate.node.patches.corrections import ceph_reserve, staged_images
from quorate.node.patches.targets import install


@pytest.mark.parametrize("room", [0, 3])
def test_an_upload_ends_when_ceph_is_nearly_full(monkeypatch, room):
    class Store:
        pool, conf_file, user, stored = "images", "", "", b""

        def get_connection(self, **_):
            return contextlib.nullcontext(self)

        def mon_command(self, *_):
            flags = {"other": "full", "images": "hashpspool" + ",nearfull" * (len(self.stored) >= room)}
            return 0, json.dumps([{"pool_name": name, "flags_names": each} for name, each in flags.items()]), ""

        def add(self, _image, data):
            while piece := data.read(1):
                self.stored += piece

    for name in ("_drivers.rbd", "exceptions"):
        monkeypatch.setitem(sys.modules, f"glance_store.{name}", SimpleNamespace(Store=Store, StorageFull=OSError))
    monkeypatch.setattr(ceph_reserve, "EVERY", 0)
    install(ceph_reserve)
    with pytest.raises(OSError, match="nearly full"):
        (store := Store()).add("id", io.BytesIO(bytes(9)))
    assert len(store.stored) == room


def test_staging_ends_at_the_reserve(monkeypatch):
    disk = SimpleNamespace(total=1 << 40, free=staged_images.RESERVE + 3)

    class Controller:
        def stage(self, req, image_id, data, size):
            while data.read(1):
                disk.free -= 1

    monkeypatch.setitem(sys.modules, "glance.api.v2.image_data", SimpleNamespace(ImageDataController=Controller))
    monkeypatch.setattr(shutil, "disk_usage", lambda _: disk)
    install(staged_images._stage)
    with pytest.raises(OSError, match="no room"):
        Controller().stage(None, "id", io.BytesIO(bytes(9)), None)
    assert disk.free == staged_images.RESERVE
