"""Reads the state of a node that other tools installed, for `quorate check`. JSON request on stdin, answer on stdout.

It runs with `python3 -I -S` and Python 3.6 or later, for old clusters. It changes nothing: it starts only the commands
below, and all of them only read. Passwords don't leave the node: they are removed from all text, and files that are
secrets are represented by a hash.

Request:
    units, users: names, in addition to those that every node is queried for
"""

import contextlib
import hashlib
import json
import os
import pwd
import re
import stat
import subprocess
import sys
import time

from quorate.node.shared import proc_drbd

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

TIMEOUT = 20
COMMANDS = {
    "cib": ["cibadmin", "--query"],
    "drbd": ["drbdadm", "dump"],
    "drbd9": ["drbdsetup", "status", "--json"],
    "links": ["corosync-cfgtool", "-n"],
    "networks": ["ip", "-o", "address", "show"],
    "pacemaker": ["pacemakerd", "--version"],
}
TEXTS = [
    *(
        "/etc/corosync/corosync.conf",
        "/etc/default/sbd",
        "/etc/sysconfig/sbd",
        "/etc/hosts",
        "/etc/haproxy/haproxy.cfg",
        "/etc/quorate/haproxy.cfg",
    ),
    *("/etc/my.cnf", "/etc/mysql/my.cnf", "/etc/rabbitmq/rabbitmq.conf", "/etc/rabbitmq/erl_inetrc"),
    *("/etc/keystone/keystone.conf", "/etc/glance/glance-api.conf", "/etc/placement/placement.conf"),
    *("/etc/nova/nova.conf", "/etc/neutron/neutron.conf", "/etc/cinder/cinder.conf", "/etc/heat/heat.conf"),
]
FOLDERS = ["/etc/my.cnf.d", "/etc/mysql/conf.d", "/etc/mysql/mariadb.conf.d"]
SECRETS = ["/etc/corosync/authkey", "/var/lib/rabbitmq/.erlang.cookie"]
CERTIFICATES = ["/etc/quorate/tls/front.pem", "/etc/quorate/tls/messaging.pem"]
"""In addition to those in the configuration of HAProxy and RabbitMQ, and those of all services in `OWN`."""
OWN = "/etc/quorate/tls"
"""Quorate's folder. Its `ca.pem` may be an operator's, with expired certificates beside valid ones."""
NAMES_CERTIFICATE = r"(?m)^[^#\n]*?(?:\s(?:ssl-)?crt\s+|ssl_options\.certfile\s*=\s*)(/\S+)"
KEYS = ["/etc/keystone/fernet-keys", "/etc/keystone/credential-keys"]
UNITS = [
    *("corosync", "pacemaker", "sbd", "drbd", "mariadb", "mysql", "rabbitmq-server", "haproxy", "postgresql"),
    *("apache2", "httpd", "nfs-server", "redis", "redis-server"),
]
USERS = ["mysql", "rabbitmq", "glance", "keystone", "postgres", "haproxy"]
PACKAGES = [
    "corosync",
    "pacemaker",
    "drbd-utils",
    "mariadb-server",
    "rabbitmq-server",
    "keystone",
    "openstack-keystone",
]
AGENTS = "/usr/lib/ocf/resource.d"
LARGEST = 1 << 20

HIDDEN_WORDS = (
    "passw(?:or)?d|passphrase|secret|auth_?key|api_?key|token_key|encryption_key|fixed_key|admin_token|sst[_-]auth"
)
HIDDEN_NAME = rf"(?:[\w.-]*(?:{HIDDEN_WORDS})[\w.-]*|(?:[\w.-]*[_.])?pass)"
"""A regular expression for names of settings whose value is secret."""
HIDDEN_PARAMETER = rf"(?:{HIDDEN_NAME}|(?:[\w.-]*[_-])?token|(?:[\w.-]*[_-])?community)"
"""The same for parameters in the CIB. Elsewhere `token` is a timeout of Corosync."""
REPLACEMENT = "***"


def answer(request: "dict[str, Any]") -> "dict[str, Any]":
    """The answer to a request."""
    units = [f"{name}.service" for name in UNITS] + sorted(request.get("units", []))
    commands = dict(COMMANDS)
    properties = "--property=Id,LoadState,UnitFileState,ActiveState"
    commands["units"] = ["systemctl", "show", properties, "--", *units]
    if os.path.exists("/usr/bin/dpkg-query"):
        commands["packages"] = ["dpkg-query", "--show", "--showformat=${Package} ${Version}\\n", *PACKAGES]
    else:
        commands["packages"] = ["rpm", "-q", "--queryformat", "%{NAME} %{VERSION}-%{RELEASE}\\n", *PACKAGES]
    outputs = run(commands)
    files = {}
    for path in TEXTS + [os.path.join(folder, name) for folder in FOLDERS for name in entries(folder)]:
        files[path] = file(path, True)
    for path in SECRETS:
        files[path] = file(path, False)
    in_use = {path for found in files.values() if found for path in re.findall(NAMES_CERTIFICATE, found["text"] or "")}
    in_use.update(os.path.join(OWN, name) for name in entries(OWN) if name != "ca.pem")
    for path in KEYS:
        files[path + "/"] = folder(path)
    mounts = read("/proc/mounts")
    files["/proc/mounts"] = {"mode": 0o444, "owner": "root", "sha256": "", "text": mounts}
    return {
        "uid": os.getuid(),
        "hostname": os.uname()[1],
        "time": time.time(),
        "files": files,
        "certificates": {path: certificates(path) for path in sorted(in_use.union(CERTIFICATES))},
        "units": units_of(outputs["units"], units),
        "packages": dict(line.split(None, 1) for line in outputs["packages"].splitlines() if len(line.split()) == 2),
        "users": users(USERS + sorted(request.get("users", []))),
        "agents": agents(),
        "networks": re.findall(r"\binet6? (\S+/\d+)", outputs["networks"]),
        "module": module(),
        "disks": disks(outputs["drbd"], outputs["drbd9"]),
        "pacemaker": " ".join(re.findall(r"Pacemaker (\d\S*)", outputs["pacemaker"])[:1]),
        "links": outputs["links"],
        "cib": without_secrets(outputs["cib"]),
        "drbd": without_secrets(outputs["drbd"]),
    }


def run(commands: "dict[str, list[str]]") -> "dict[str, str]":
    """Runs all commands at the same time. The output is empty if a command isn't installed or takes too long."""
    environment = dict(os.environ, LC_ALL="C", PATH="/usr/sbin:/usr/bin:/sbin:/bin")
    started = {}
    for word, argv in commands.items():
        with contextlib.suppress(OSError):
            started[word] = subprocess.Popen(
                argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=environment
            )
    outputs = dict.fromkeys(commands, "")
    for word, process in started.items():
        try:
            outputs[word] = process.communicate(timeout=TIMEOUT)[0].decode("utf-8", "replace")
        except subprocess.TimeoutExpired:
            process.kill()
            process.communicate()
    return outputs


def without_secrets(text: str) -> str:
    """Replaces the passwords and other secrets in a configuration file, in the CIB or in the output of drbdadm."""
    # URLs. One may list several hosts, each with a password: rabbit://user:password@one,user:password@two
    text = re.sub(r"((?://|,)[^:/@,\s]*:)[^@\s,]*@", rf"\1{REPLACEMENT}@", text)
    # Lines `name = value`.
    text = re.sub(rf"(?im)^(\s*{HIDDEN_NAME}\s*[=:]\s*)\S.*$", rf"\1{REPLACEMENT}", text)
    # HAProxy: the statistics page, user lists, and log-ins in health checks and added headers.
    text = re.sub(r"(?im)^(\s*stats\s+auth\s+[^\s:]+:)\S+", rf"\1{REPLACEMENT}", text)
    text = re.sub(r"(?im)^(\s*user\s+\S+\s.*?\bpassword\s+)\S+", rf"\1{REPLACEMENT}", text)
    text = re.sub(r"(?im)^(\s*tcp-check\s+send\s+\"?AUTH\b).*$", rf"\1 {REPLACEMENT}", text)
    text = re.sub(
        r"(?im)^(\s*(?:option\s+httpchk|http-check|http-request)\b.*authorization\b).*$", rf"\1 {REPLACEMENT}", text
    )
    # DRBD.
    text = re.sub(r"(?i)(shared-secret\s+)(\"[^\"]*\"|[^\s;]+)", rf"\1{REPLACEMENT}", text)
    # The CIB: parameters, and attributes of operations in the history.
    pair = rf'(?i)(<nvpair\b(?=[^>]*\bname="{HIDDEN_PARAMETER}")[^>]*\bvalue=")[^"]*"'
    text = re.sub(pair, rf'\1{REPLACEMENT}"', text)
    return re.sub(rf'(?i)(\b{HIDDEN_NAME}=")[^"]*"', rf'\1{REPLACEMENT}"', text)


def read(path: str) -> str:
    """A file's text, empty if it can't be read."""
    try:
        with open(path, encoding="utf-8", errors="replace") as stream:
            return stream.read(LARGEST)
    except OSError:
        return ""


def certificates(path: str) -> str:
    """The certificates in a file, without private keys; empty if it can't be read."""
    return "".join(re.findall(r"-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\n?", read(path)))


def entries(path: str) -> "list[str]":
    """The names in a folder; none if it can't be read."""
    try:
        return sorted(os.listdir(path))
    except OSError:
        return []


def file(path: str, with_text: bool) -> "dict[str, Any] | None":
    """A file's mode, owner and hash, and if requested its text without secrets; None if it can't be read."""
    try:
        with open(path, "rb") as stream:
            content = stream.read(LARGEST)
            about = os.fstat(stream.fileno())
    except OSError:
        return None
    return {
        "mode": stat.S_IMODE(about.st_mode),
        "owner": owner(about.st_uid),
        "sha256": hashlib.sha256(content).hexdigest(),
        "text": without_secrets(content.decode("utf-8", "replace")) if with_text else None,
    }


def folder(path: str) -> "dict[str, Any] | None":
    """A folder of keys, described like a file; None if it is empty. The hash covers all names and contents."""
    names = entries(path)
    if not names:
        return None
    digest = hashlib.sha256()
    for name in names:
        found = file(os.path.join(path, name), False)
        digest.update(f"{name} {found['sha256'] if found else ''}\n".encode())
    about = os.stat(path)
    mode, user = stat.S_IMODE(about.st_mode), owner(about.st_uid)
    return {"mode": mode, "owner": user, "sha256": digest.hexdigest(), "text": None}


def owner(number: int) -> str:
    """A user's name, or the number if it has none."""
    try:
        return pwd.getpwuid(number).pw_name
    except KeyError:
        return str(number)


def users(names: "list[str]") -> "dict[str, int]":
    """The numbers of these users; users that don't exist are left out."""
    found = {}
    for name in names:
        with contextlib.suppress(KeyError):
            found[name] = pwd.getpwnam(name).pw_uid
    return found


def units_of(text: str, names: "list[str]") -> "dict[str, dict[str, str]]":
    """The states of these units, from the output of `systemctl show`; units that don't exist are left out."""
    found = {}
    for name, block in zip(names, text.strip().split("\n\n")):  # noqa: B905  `strict` needs Python 3.10
        values = dict(line.partition("=")[::2] for line in block.splitlines())
        if values.get("LoadState") not in (None, "", "not-found"):
            found[name] = {"enabled": values.get("UnitFileState", ""), "active": values.get("ActiveState", "")}
    return found


def agents() -> "list[str]":
    """All installed OCF agents, such as `heartbeat:IPaddr2`."""
    return [f"{provider}:{name}" for provider in entries(AGENTS) for name in entries(os.path.join(AGENTS, provider))]


def module() -> str:
    """The version of the loaded DRBD module."""
    return proc_drbd.version(read(proc_drbd.PATH)) or read("/sys/module/drbd/version").strip()


def disks(dump: str, status9: str) -> "dict[str, dict[str, str]]":
    """By DRBD resource: role, disk and connection. From `drbdsetup status` of DRBD 9, else from /proc/drbd."""
    try:
        return {
            each["name"]: {
                "role": each.get("role", ""),
                "disk": each["devices"][0].get("disk-state", ""),
                "connection": each["connections"][0].get("connection-state", "")
                if each.get("connections")
                else "StandAlone",
            }
            for each in json.loads(status9)
        }
    except (ValueError, KeyError, IndexError, TypeError):
        pass
    minors: dict[str, str] = {}
    name = ""
    for line in dump.splitlines():
        resource = re.match(r"\s*resource\s+(\S+)", line)
        minor = re.search(r"\bminor\s+(\d+)", line) or re.search(r"/dev/drbd(\d+)\b", line)
        if resource:
            name = resource.group(1).strip('"')
        elif minor and name:
            minors.setdefault(minor.group(1), name)
    return {
        minors[number]: {"role": device.role, "disk": device.disk, "connection": device.connection}
        for number, device in proc_drbd.devices(read(proc_drbd.PATH)).items()
        if number in minors and device.role
    }


if __name__ == "__main__":
    json.dump(answer(json.load(sys.stdin)), sys.stdout)
