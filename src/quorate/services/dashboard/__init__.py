"""Dashboard: Horizon on every node. Its sessions are in the database, so every node can read them.

The loss of a node therefore ends no session, as it would with sessions in memcached. A logout deletes the session, so a
copy of its cookie is worthless afterwards. With sessions in signed cookies it would stay valid until it expires.

The key that signs sessions is a secret of the cluster. With this key and write access to the sessions one can act as
any user, and run any code in Horizon, because sessions are serialised with `pickle`. It is also the password of the SQL
account: only Horizon has it, and the state folders of older clusters have no other secret for Horizon.

needs     what stays in own settings
releases  what differs between releases
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from quorate.cluster.findings import Path, Problem, Severity, quoted
from quorate.cluster.model import Api, Cluster
from quorate.services import openstack
from quorate.services.blocks import accepted_keys, node_programs
from quorate.services.blocks.own_settings import SECRET, refusal, secret_in_file
from quorate.services.dashboard import needs, releases
from quorate.services.declaration import Declaration
from quorate.services.front import INTERNAL_CA
from quorate.services.identity import openid
from quorate.services.openstack import CA, Program, Service, Text
from quorate.services.parts import File, Part, Schema, Secret, Verifying, join

NAME = "dashboard"
PORT = 8080
FRONT_PORT = 443
SETTINGS = "/etc/openstack-dashboard/local_settings.py"
KEY = "dashboard-key"
UPLOADS = "quorate_uploads"
"""The module with the code of `quorate.node.patches.dashboard_uploads`."""
WITH_UPLOADS = f"""\
from openstack_dashboard.settings import MIDDLEWARE as _usual
MIDDLEWARE = [*globals().get("MIDDLEWARE", _usual), "{UPLOADS}.middleware"]
"""
"""The end of the settings, after the site's own list."""


FIXED = {
    "DEBUG": "Error pages would show passwords to users.",
    "WEBROOT|STATIC_(ROOT|URL)|ROOT_URLCONF": "HAProxy and uWSGI expect the dashboard at `/`.",
    "SESSION_ENGINE|DATABASES|SECRET_KEY": "All nodes must read the same sessions.",
}
"""Settings that a site can't change, as patterns, with the reason."""
TUNABLE = (
    "ALLOWED_HOSTS",
    "FILE_UPLOAD_TEMP_DIR",
    "LOGGING",
    "OPENSTACK_CINDER_FEATURES",
    "SECRET_KEY_FALLBACKS",
    "SECURE_PROXY_ADDR_HEADER",
    "WEBSSO_CHOICES",
    "WEBSSO_INITIAL_CHOICE",
)
"""What Quorate sets, and a site may change."""


@dataclass(frozen=True)
class PythonSecret(Secret):
    """A secret of the site as a text in Python."""

    def spell(self, value: bytes) -> bytes:
        """The value as written into the file."""
        return repr(value.decode()).encode()


def blueprint(dashboard: Api, cluster: Cluster) -> Part:
    """Horizon on the nodes of `on`."""
    release = cluster.release_of(NAME)
    variant = releases.VARIANTS[release]
    program = Program(
        "api",
        "horizon.service",
        "openstack-dashboard",
        wsgi=variant.wsgi,
        port=PORT,
        # Redirects to the login page, without a request to another service.
        health="/home/",
        alive=(200, 302),
        healthy=(200, 302),
        uwsgi=(
            f"pythonpath = {node_programs.FOLDER}",
            *(() if variant.is_packaged else (f"hook-asap = exec:{variant.manage} assets",)),
            f"static-map = /static={variant.static}",
            f"static-safe = {variant.static}",
            # Deletes expired sessions, every night.
            f"cron2 = hour=3,minute=33,unique=1 {variant.manage} clearsessions",
        ),
        front_port=FRONT_PORT,
        patience=6 * 3600,  # images are uploaded through it
    )
    text = settings(cluster)
    own, problems = _own(dashboard.settings, "".join(piece for piece in text if isinstance(piece, str)))
    file = File(SETTINGS, (*text, *own), 0o640, (program.unit,), group="horizon")
    file = needs.completed(file, dashboard.settings, problems, cluster)
    uploads = node_programs.launcher(f"{node_programs.FOLDER}/{UPLOADS}.py", "patches/dashboard_uploads", file.restarts)
    entry = node_programs.launcher(releases.ENTRY, "patches/launchers/dashboard", file.restarts, release)
    revisions = f"{release.library}/django/contrib/sessions/migrations"
    service = Service(
        name=NAME,
        project="horizon",
        config=SETTINGS,
        settings={},
        programs=(program,),
        files=(
            accepted_keys.file(KEY, "horizon"),
            uploads,
            *(() if variant.is_packaged else (entry,)),
            replace(file, content=(*file.content, WITH_UPLOADS)),
        ),
        packages=("python3-mysqldb",),
        databases=(),
        schemas=(
            Schema("horizon", KEY, dashboard.on, (variant.manage, "migrate", "sessions"), "horizon", (revisions,)),
        ),
    )
    part = openstack.blueprint(service, dashboard.on, cluster)
    if not variant.is_packaged:  # hosts differ in their static files until the last one has restarted
        part = replace(part, backends=tuple(replace(each, assets="/static/") for each in part.backends))
    return join([part, Part(problems=problems)])


def _own(written: Mapping[str, Any], text: str) -> tuple[Text, tuple[Problem, ...]]:
    """The site's own settings as lines for the end of the file, and those that are refused. `text` has Quorate's."""
    lines: list[str | Secret] = []
    problems: list[Problem] = []
    ours = dict.fromkeys(re.findall(r"^([A-Z]\w*) = ", text, re.MULTILINE), "Quorate sets it to fit the cluster.")
    for name, value in written.items():
        path: Path = ("services", NAME, "settings", name)
        because = next((why for pattern, why in (FIXED | ours).items() if re.fullmatch(pattern, name)), "")
        if not re.fullmatch("[A-Z][A-Z0-9_]*", name):
            what = f"{quoted(name)} can't be a setting of Horizon"
            problems.append(Problem("bad-setting", path, what, todo="Their names are in capitals.", at_key=True))
        elif because and name not in TUNABLE:
            problems.append(refusal(path, because))
        elif found := list(secret_in_file(path, value)):
            problems += found
        else:
            lines += [f"{name} = ", *_literal(value), "\n"]
            problems += _nested_passwords(path, value)
    return tuple(lines), tuple(problems)


def _literal(value: object) -> Iterator[str | Secret]:
    """A value as `repr` writes it, with its secrets."""
    if isinstance(value, dict) and value.keys() == {"secret"}:
        yield PythonSecret(SECRET + value["secret"])
    elif inner := _inner(value):
        is_list = isinstance(value, list)
        yield "[" if is_list else "{"
        for index, (key, item) in enumerate(inner):
            yield (", " if index else "") + ("" if is_list else f"{key!r}: ")
            yield from _literal(item)
        yield "]" if is_list else "}"
    else:
        yield repr(value)


def _inner(value: object) -> list[tuple[str | int, object]]:
    """The items of a list or a mapping, each after its index or key."""
    if isinstance(value, dict) and value.keys() != {"secret"}:
        return [*value.items()]
    return [*enumerate(value)] if isinstance(value, list) else []


def _nested_passwords(path: Path, value: object) -> Iterator[Problem]:
    """Only warnings, because released versions accept such files."""
    for key, item in _inner(value):
        yield from (replace(each, severity=Severity.WARNING) for each in secret_in_file((*path, key), item))
        yield from _nested_passwords((*path, key), item)


def settings(cluster: Cluster) -> Text:
    """Horizon's settings, a Python file. The others are Debian's, in `local_settings.d`."""
    declared, database = cluster.services.declared(), cluster.services.database
    assert database, "the checks of the cluster file require a database for every API"
    volumes = cluster.services.block_storage
    home = '\nHORIZON_CONFIG["user_home"] = "/project/images/"  # the overview is of Compute, which there is none of'
    internal = '\nOPENSTACK_ENDPOINT_TYPE = "internalURL"' if cluster.has_public_endpoints else ""
    logins = openid.horizon_settings(cluster.openid, openstack.public_url(5000, cluster)) if cluster.openid else {}
    return (
        f"""\
# Written by Quorate from the cluster file.
from openstack_dashboard.settings import HORIZON_CONFIG
{home if "compute" not in declared and "image" in declared else ""}
SECRET_KEY = \"""",
        Secret(KEY),
        f"""\"
# Read on use, so that a rotation needs only one restart. Django insists on a list.
class _AcceptedKeys(list):
    def __iter__(self):
        with open("{accepted_keys.FOLDER}{KEY}") as file:
            return iter(file.read().split())
SECRET_KEY_FALLBACKS = _AcceptedKeys()
SESSION_ENGINE = "django.contrib.sessions.backends.db"
DATABASES = {{
    "default": {{
        "ENGINE": "django.db.backends.mysql",
        "HOST": "{database.vip.ip}",
        "PORT": {database.port},
        "NAME": "horizon",
        "USER": "horizon",
        "PASSWORD": SECRET_KEY,
        "OPTIONS": {{"connect_timeout": 3, "read_timeout": 10, "write_timeout": 10""",
        Verifying(f', "ssl": {{"ca": "{INTERNAL_CA}"}}'),
        f"""}},
    }}
}}
SESSION_COOKIE_SECURE = True
CSRF_COOKIE_SECURE = True
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_PROXY_ADDR_HEADER = "HTTP_X_FORWARDED_FOR"
HORIZON_CONFIG["disable_password_reveal"] = True
# Only the front reaches it, under whatever name clients have for that.
ALLOWED_HOSTS = ["*"]
# For images. /tmp is in memory.
FILE_UPLOAD_TEMP_DIR = "/var/tmp"
OPENSTACK_KEYSTONE_URL = "{openstack.internal_url(5000, cluster)}/v3"{internal}
OPENSTACK_SSL_CACERT = "{CA}"
OPENSTACK_CINDER_FEATURES = {{"enable_backup": {bool(volumes and volumes.backup)}}}
OPENSTACK_API_VERSIONS = {{"identity": 3}}
LOGGING = {{
    "version": 1,
    "disable_existing_loggers": False,
    "handlers": {{"journal": {{"class": "logging.StreamHandler", "level": "INFO"}}}},
    "root": {{"handlers": ["journal"], "level": "INFO"}},
}}
""",
        *(f"{name} = {value!r}\n" for name, value in logins.items()),
    )


DECLARATION = Declaration(blueprint, probe="dashboard:Dashboard")
