"""What differs between the releases of Horizon. The settings are the same."""

from dataclasses import dataclass

from quorate.cluster.releases import EPOXY, GAZPACHO
from quorate.node.patches import dashboard_assets
from quorate.services.openstack import own_files

ENTRY = "/usr/lib/quorate/dashboard.py"
"""The path of `quorate.node.patches.launchers.dashboard`."""


@dataclass(frozen=True)
class Variant:
    """Horizon of one release."""

    wsgi: str
    manage: str
    static: str
    is_packaged: bool
    """Whether Debian's package has installed its entry points and built its static files."""


PACKAGE = "/usr/share/openstack-dashboard"
VARIANTS = {
    EPOXY: Variant(f"{PACKAGE}/wsgi.py", f"{PACKAGE}/manage.py", own_files.STATIC, is_packaged=True),
    GAZPACHO: Variant(ENTRY, ENTRY, dashboard_assets.STATIC, is_packaged=False),
}
