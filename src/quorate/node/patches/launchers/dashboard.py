#!/usr/bin/python3
"""Horizon from its wheel, with the settings in Debian's folder.

In uWSGI it is the WSGI application. As a program it is Django's `manage.py`, with the further command `assets`.
"""

import os
import pickle
import sys
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any

from quorate.node.patches import dashboard_assets
from quorate.node.patches.corrections import empty_calls, shell_values
from quorate.node.patches.savings import style_imports
from quorate.node.patches.targets import install, wraps

FOLDER = Path("/etc/openstack-dashboard")
DEBIAN = "/usr/lib/python3/dist-packages"
LOCAL = "local.local_settings"


class Sessions:
    """The format of 2025.1. So an upgrade ends no session, and hosts with both releases can share them."""

    dumps, loads = pickle.dumps, pickle.loads


def sources() -> list[Path]:
    """The files with settings, in their order."""
    return [FOLDER / "local_settings.py", *sorted((FOLDER / "local_settings.d").rglob("*.py"))]


@wraps("openstack_dashboard.utils.config", "apply_config(config, target)", only="2026.1")
def read_settings(apply_config: Callable[..., None], config: object, target: dict[str, Any]) -> None:
    """Horizon calls it just before it would import local settings from within its package."""
    apply_config(config, target)
    rules = target["POLICY_FILES_PATH"]
    target["DEFAULT_POLICY_FILES"] = {name: f"{rules}/{each}" for name, each in target["DEFAULT_POLICY_FILES"].items()}
    target["POLICY_FILES_PATH"] = str(FOLDER / "policy")
    target["LAUNCH_INSTANCE_DEFAULTS"]["create_volume"] = False  # as in Debian's package
    # The wheel has no compiled translations.
    target["LOCALE_PATHS"] = [
        f"{DEBIAN}/{each}/locale" for each in ("openstack_dashboard", "horizon", "openstack_auth")
    ]
    target["SESSION_SERIALIZER"] = f"{LOCAL}.Sessions"
    for path in sources():
        exec(compile(path.read_bytes(), path, "exec"), target)  # noqa: S102  Horizon's settings are code
    target["STATIC_ROOT"] = dashboard_assets.STATIC


sys.modules[LOCAL] = ModuleType(LOCAL)
vars(sys.modules[LOCAL]).update(Sessions=Sessions)
os.environ["DJANGO_SETTINGS_MODULE"] = "openstack_dashboard.settings"
if __name__ != "__main__":
    install(read_settings)
    application = import_module("openstack_dashboard.wsgi").application
    shell_values.register()
    install(empty_calls)
elif sys.argv[1:] != ["assets"]:
    install(read_settings)
    import_module("django.core.management").execute_from_command_line()
elif not dashboard_assets.are_current(version := dashboard_assets.version(sources())):
    install(read_settings)
    import_module("django").setup()
    install(style_imports)
    dashboard_assets.build(version)
