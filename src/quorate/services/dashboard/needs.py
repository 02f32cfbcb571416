"""What Horizon and its monitors need of settings that a site may change."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from quorate.cluster.findings import Problem, Severity
from quorate.cluster.model import Cluster
from quorate.services.blocks.own_settings import WithOwnSettings
from quorate.services.parts import File

LISTS = {
    "INSTALLED_APPS": "horizon",
    "MIDDLEWARE": "horizon.middleware.HorizonMiddleware",
    "AUTHENTICATION_BACKENDS": "openstack_auth.backend.KeystoneBackend",
}
"""Without this entry, the site's list is an addition to Horizon's."""


def completed(file: File, settings: Mapping[str, Any], problems: Iterable[Problem], cluster: Cluster) -> File:
    """local_settings.py with these own settings: with what has to stay, and tested by its hosts."""
    refused = {each.path[-1] for each in problems if each.severity is Severity.ERROR}
    own = {name: value for name, value in settings.items() if name not in refused}
    if not own:
        return file
    written = (file.path, (*file.content, *_kept(own, cluster)), file.mode, file.restarts, file.owner, file.group)
    return WithOwnSettings(
        *written,
        tested_by="inspection/horizon_settings",
        user=file.group,
        request={"own": own},
        release=cluster.release_of("dashboard"),
    )


def _kept(own: Mapping[str, Any], cluster: Cluster) -> Iterator[str]:
    """Lines for the end of the file. Horizon's own module has its values until it has imported this one."""
    for name, value in own.items():
        usual = f"from openstack_dashboard.settings import {name} as _usual\n"
        if name == "ALLOWED_HOSTS" and isinstance(value, list) and "*" not in value:
            # The monitors of Pacemaker and HAProxy, and the addresses that Quorate prints and probes.
            fronts = (str(each.ip) for each in (cluster.front, cluster.public_front) if each)
            ours = ("127.0.0.1", *fronts, cluster.public_name, cluster.internal_name)
            yield f"{name} += {[each for each in ours if each and each not in value]!r}\n"
        elif name in LISTS and isinstance(value, list) and LISTS[name] not in value:
            yield f"{usual}{name} = [*dict.fromkeys([*_usual, *{name}])]\n"
        elif name == "HORIZON_CONFIG" and isinstance(value, dict):
            yield f"{usual}{name} = _usual | {name}\n"
        elif name == "SECURE_SSL_REDIRECT" and value:  # Pacemaker's monitor would take the redirect for a failure
            yield 'SECURE_REDIRECT_EXEMPT = ["^home/$", *globals().get("SECURE_REDIRECT_EXEMPT", ())]\n'
