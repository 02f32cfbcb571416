"""Writes clouds.yaml, the configuration of OpenStack clients for the site, next to its other secrets (mode 0600).

    OS_CLIENT_CONFIG_FILE=FILE.quorate/clouds.yaml OS_CLOUD=NAME openstack token issue

(openstacksdk's documentation, "Configuring OpenStack SDK Applications".)
"""

import contextlib
import io
from collections.abc import Mapping
from pathlib import Path

from ruamel.yaml import YAML

from quorate.credentials.secrets import replace_file
from quorate.errors import InputError
from quorate.services.identity import ADMIN_SECRET, PORT
from quorate.services.openstack import public_url
from quorate.site import Site


def path(site: Site) -> Path:
    """The path of the site's clouds.yaml."""
    return site.folder / "clouds.yaml"


def environment(site: Site) -> Mapping[str, str]:
    """Environment variables that make a client use it."""
    return {"OS_CLIENT_CONFIG_FILE": str(path(site)), "OS_CLOUD": site.cluster.name}


def write(site: Site) -> bool:
    """Writes the file if it is missing or outdated, and returns whether it did. Skipped without an identity service.

    Raises:
        InputError: there is no password yet, or the file can't be written.
    """
    if site.cluster.services.identity is None:
        return False
    wanted = content(site)
    with contextlib.suppress(OSError):
        if path(site).read_bytes() == wanted and path(site).stat().st_mode & 0o077 == 0:
            return False
    try:
        replace_file(path(site), wanted)
    except OSError as error:
        raise InputError(f"clouds.yaml can't be written: {error.strerror}", where=str(path(site))) from None
    return True


def content(site: Site) -> bytes:
    """The content of the file, which includes the administrator's password."""
    cloud = {
        "auth": {
            "auth_url": f"{public_url(PORT, site.cluster)}/v3",
            "username": "admin",
            "password": site.secrets.read(ADMIN_SECRET).decode(),
            "user_domain_name": "Default",
            "project_name": "admin",
            "project_domain_name": "Default",
        },
        "region_name": site.cluster.region,
        "identity_api_version": 3,
        "cacert": str(site.authority.public_ca),
    }
    text = io.BytesIO()
    text.write(f"# Written by `quorate init` and `quorate apply` from {site.path.name}; changes are lost.\n".encode())
    YAML().dump({"clouds": {site.cluster.name: cloud}}, text)
    return text.getvalue()
