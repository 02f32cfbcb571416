"""Lets Nova register a snapshot that it has cloned within Ceph.

Nova 2025.1 uses a call that Glance permits only with `show_multiple_locations`. That option would also let users
replace the data of their active images (OSSN-0090). Without it, snapshots and shelving fail. Glance's newer call only
adds the first location of an image. Nova 2026.1 uses it, but doesn't wait for its result.
"""

import time
from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps

LIMIT = 120.0
"""Seconds for Glance to activate the image, which it does after its answer."""


@wraps("nova.image.glance", "GlanceImageServiceV2._add_location(self, context, image_id, location)")
def _add_location(_original: Any, self: Any, context: Any, image_id: str, location: str) -> Any:
    image = self._client.call(context, 2, "add_image_location", args=(image_id, location))
    end = time.monotonic() + LIMIT
    while image["status"] != "active":  # shelving deletes the server's disk next
        if time.monotonic() > end:
            raise import_module("nova.exception").ImageNotActive(image_id=image_id)
        time.sleep(1)
        image = self._client.call(context, 2, "get", args=(image_id,))
    return image
