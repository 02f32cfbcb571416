"""Lets Nova's metadata API accept two shared secrets, because compute nodes get a new one later than controllers."""

import hmac
from typing import Any

from quorate.node.patches.targets import wraps

ACCEPTED = "/etc/quorate/accepted/compute-metadata"
"""See `quorate.services.blocks.accepted_keys`."""


@wraps(
    "nova.api.metadata.handler",
    "MetadataRequestHandler._validate_shared_secret(self, requestor_id, signature, requestor_address)",
)
def _with_either(validate: Any, self: Any, requestor: str, signature: str | None, address: str) -> None:
    try:
        with open(ACCEPTED, "rb") as file:
            secrets = file.read().split()
    except OSError:  # the one in nova.conf still counts
        secrets = []
    expected = (hmac.digest(each, requestor.encode(), "sha256").hex().encode() for each in secrets)
    if not signature or not any(hmac.compare_digest(each, signature.encode()) for each in expected):
        validate(self, requestor, signature, address)
