"""Lets Nova register a snapshot that it has cloned within Ceph.

Nova 2025.1 uses a call that Glance permits only with `show_multiple_locations`. That option would also let users
replace the data of their active images (OSSN-0090). Without it, snapshots and shelving fail. Glance's newer call only
adds the first location of an image.
"""

import time
from importlib import import_module
from typing import Any

LIMIT = 120.0
"""Seconds for Glance to activate the image, which it does after its answer."""


def install() -> None:
    """Call this after the program has prepared Python for eventlet."""
    glance, errors = import_module("nova.image.glance"), import_module("nova.exception")

    def add_location(self: Any, context: Any, image_id: str, location: str) -> Any:
        image = self._client.call(context, 2, "add_image_location", args=(image_id, location))
        end = time.monotonic() + LIMIT
        while image["status"] != "active":  # shelving deletes the server's disk next
            if time.monotonic() > end:
                raise errors.ImageNotActive(image_id=image_id)
            time.sleep(1)
            image = self._client.call(context, 2, "get", args=(image_id,))
        return image

    glance.GlanceImageServiceV2._add_location = add_location
