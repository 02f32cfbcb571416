"""Prints the failed checks of the OpenStack Security Guide; a program for a host, as root. See docs/checklists.md."""

import configparser
import os
import sys
from importlib import import_module
from pathlib import Path

SERVICES = {
    "Identity": "keystone/keystone.conf",
    "Compute": "nova/nova.conf",
    "Block": "cinder/cinder.conf",
    "Image": "glance/glance-api.conf",
    "Neutron": "neutron/neutron.conf",
    "Key-Manager": "barbican/barbican.conf",
}
BODY = 114688


def options(path):
    parser = configparser.RawConfigParser(strict=False, default_section="")
    parser.read([path, *sorted(path.parent.glob("*.conf.d/*.conf"))])
    return {f"{section}.{name}": value.lower() for section in parser for name, value in parser[section].items()}


def is_private(path):
    return not path.stat().st_mode & 0o137 or not path.parent.stat().st_mode & 0o027


def has_tls(service):
    lines = Path(f"/etc/quorate/uwsgi/{service}-api.ini").read_text().splitlines()
    return {each.split()[0] for each in lines if each.startswith("http") and "127.0.0.1" not in each} == {
        "https-socket"
    }


def of_service(name, path, is_controller):
    """By number: whether the check passes. A missing option has its default."""
    get, user = options(path).get, path.parent.name
    files = [path, *path.parent.glob("*paste.ini"), *path.parent.glob("rootwrap.conf")]
    owners = {(each.owner(), each.group()) for each in (path.parent, *files)}
    assert (path.owner(), path.group(), path.stat().st_mode & 0o777) == ("root", user, 0o640), path
    assert not path.parent.stat().st_mode & 0o007, path.parent
    yield 1, owners == {(user if name == "Identity" else "root", user)}
    yield 2, all(map(is_private, files))

    def are_off(*names):
        return all(get(each, "false") == "false" for each in names)

    is_bounded = int(get("oslo_middleware.max_request_body_size", BODY)) <= BODY
    if name == "Identity":
        yield from {3: has_tls("identity"), 5: is_bounded, 6: not get("DEFAULT.admin_token")}.items()
        yield from {7: are_off("DEFAULT.insecure_debug"), 8: get("token.provider") == "fernet"}.items()
        return
    if is_controller:
        yield 3, all(get(f"{each}.auth_strategy", "keystone") == "keystone" for each in ("DEFAULT", "api"))
        uri = get("keystone_authtoken.www_authenticate_uri")
        yield 4, uri.startswith("https://") and are_off("keystone_authtoken.insecure")
    if name == "Compute":
        yield 5, are_off("glance.insecure") and "http:" not in get("glance.api_servers", "")
    elif name == "Block":
        yield 5, are_off("nova.insecure")
        yield 6, are_off("DEFAULT.glance_api_insecure") and "http:" not in get("DEFAULT.glance_api_servers", "")
        yield 7, not any("nas_secure" in key and value == "false" for key, value in options(path).items())
        yield 8, is_bounded
        yield 9, get("key_manager.backend") and options(Path("/etc/nova/nova.conf")).get("key_manager.backend")
    elif name == "Image":
        yield 5, "download" not in get("DEFAULT.enabled_import_methods", "web-download")
    elif name == "Neutron":
        yield 5, has_tls("network")


def of_dashboard():
    path = Path("/etc/openstack-dashboard/local_settings.py")
    os.setgid(path.stat().st_gid)
    os.setuid(import_module("pwd").getpwnam("horizon").pw_uid)
    if sys.prefix != sys.base_prefix:  # Horizon's wheel doesn't read that file by itself
        sys.path.append("/usr/lib/quorate/python")
        import_module("quorate.node.patches.launchers.dashboard")
    settings = import_module("openstack_dashboard.settings")
    own = settings.HORIZON_CONFIG
    return [
        (path.owner(), path.group()) == ("root", "horizon"),
        is_private(path),
        settings.DISALLOW_IFRAME_EMBED,
        settings.CSRF_COOKIE_SECURE,
        settings.SESSION_COOKIE_SECURE,
        settings.SESSION_COOKIE_HTTPONLY,
        own.get("password_autocomplete", "off") == "off",
        own.get("disable_password_reveal"),
        settings.ENFORCE_PASSWORD_CHECK,
        own.get("password_validator", {}).get("regex", ".*") != ".*",
        settings.SECURE_PROXY_SSL_HEADER == ("HTTP_X_FORWARDED_PROTO", "https"),
    ]


def main(is_controller):
    names = SERVICES if is_controller else ["Compute"]
    checks = {name: [*of_service(name, Path("/etc", SERVICES[name]), is_controller)] for name in names}
    checks["Dashboard"] = enumerate(of_dashboard(), 1) if is_controller else ()
    print(*(f"Check-{name}-{number:02}" for name, own in checks.items() for number, passes in own if not passes))


if __name__ == "__main__":
    main(sys.argv[1] == "controller")
