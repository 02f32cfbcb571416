"""The ID of a host in OVN. Its settings and its certificate must have the same."""

import uuid


def chassis_id(host: str, cluster: str) -> str:
    """The same for each installation of the host."""
    return str(uuid.uuid5(uuid.NAMESPACE_DNS, f"{host}.{cluster}"))
