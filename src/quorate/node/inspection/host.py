"""Reads the state of this node, for `quorate apply`, `plan` and `status`: JSON request on stdin, JSON answer on stdout.

All steps of `apply` put their questions into one request, so a host without differences costs one connection and one
round trip. The program changes nothing. It runs with Python 3.11 and `python3 -I -S`.

Processes are expensive on a busy node. So it reads only what the request names, runs independent commands at the same
time, and starts no command for information that /proc or a file has. SQL and `erl_call` replace the services' own
commands: `keystone-manage` and `openstack` need 10 s of processor time in the lab, and `rabbitmqctl` 7 s.

Request, each key optional:
    packages, files, units, addresses, interfaces, devices, modules: lists of names or paths
    brief: true, if it is enough to know whether the units are active. The broker's streams and users are left out, too
    reserves: a request for `reserves`, as JSON
    listeners: ADDRESS:PORT of IPv4, to find out whether a TCP socket listens there
    volume_group: an LVM volume group. The answer also has all physical volumes of the host
    pending: the folder with marks of changes that a daemon hasn't loaded yet
    cluster: outputs of the cluster's commands: "crm_mon", "cib", "quorum", "links", "fencer"
    schemas: databases with their accounts, which have the same names. Only on the node with the SQL server's socket
    catalogue: the name of Identity's database, for registered services, endpoints and accounts
    cells: names of databases of Nova's API, for its cells
    hypervisors: names of Nova's databases, for its compute nodes
    cinder: the name of Cinder's database, for its programs that are up
    servers: HOST:PORT, to find out whether this node can connect to them
    variables: names of global variables of the SQL server
    revisions: folders with revision files of Alembic or Django
    keys: folders with numbered keys. The answer has their hashes
    mountpoints: folders where a file system should be mounted
    folders: folders, for the names in them
    texts: small files
    reports: JSON files, for their age and content
    lines: pairs of a path and a pattern, for files whose secrets must stay on the host
    broker: ADDRESS:PORT of RabbitMQ's Erlang virtual machine, for its cluster's members, elections, streams and users
    galera: ADDRESS:PORT of `galera.state`, for the state of this host's server, and the data that it has set aside
    router: ADDRESS:PORT of a service whose clients HAProxy sends to one server, to find out to which
    own: patterns of paths, to find Quorate's own files there, with the names of the accounts in them
    clock: true, for the state of time synchronisation
    numbers: names of users. The answer has their numbers, and those of all system users, which shows the free ones
"""

from __future__ import annotations

import contextlib
import grp
import json
import os
import pwd
import re
import subprocess
import sys
import time

from quorate.node.galera import aside as galera_aside
from quorate.node.galera.servers import galera_state, routed_to
from quorate.node.inspection import clock, disks, files, reserves, sql
from quorate.node.inspection.files import entries, read
from quorate.node.shared import mariadb, proc_drbd

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterable, Mapping, Sequence
    from typing import Any

    Result = dict[str, Any]
    """The result of a command: status, stdout, stderr."""


TIMEOUT = 20.0
CONNECT_TIMEOUT = 5.0

COMMANDS = {
    "crm_mon": [
        *("crm_mon", "--one-shot", "--inactive", "--output-as=xml"),
        *("--exclude=all", "--include=options,dc,nodes,resources,attributes,failures,bans"),
    ],
    "cib": ["cibadmin", "--query"],
    "quorum": ["corosync-quorumtool", "-s"],
    "links": ["corosync-cfgtool", "-n"],
    "fencer": ["stonith_admin", "--list-registered"],
}
UNIT_PROPERTIES = [
    *("Id", "LoadState", "UnitFileState", "ActiveState", "NeedDaemonReload"),
    *("InactiveExitTimestampMonotonic", "StateChangeTimestampMonotonic"),
]
LISTS = ("units", "packages")
"""Commands whose output means nothing until it is complete: what it lacks would count as absent."""
STREAMS = """\
Streams = case rabbit:is_running() of true -> rabbit_amqqueue:list_by_type(rabbit_stream_queue); false -> [] end,
Name = fun(Q) -> {resource, Host, queue, Stream} = amqqueue:get_name(Q),
    binary_to_list(iolist_to_binary([uri_string:quote(Host), "/", uri_string:quote(Stream)])) end,
lists:flatten(lists:join(" ", [Name(Q) || Q <- Streams])).
"""
"""The names of RabbitMQ's streams, in Erlang."""
CANDIDATES = """\
Names = [Name || {Name, candidate, _} <- ets:tab2list(ra_state), is_pid(whereis(Name))],
lists:flatten(lists:join(" ", [integer_to_list(erlang:phash2(Name)) || Name <- Names])).
"""
"""A number for each queue whose replica here is a candidate in an election.

A majority has answered the pre-vote of a candidate. The leftover replica of a deleted queue doesn't get that far.
"""
ELECTION_SECONDS = 1.5
"""Longer than two rounds of an election with Quorate's default poll interval."""
USERS = """\
true = rabbit:is_running(),
Own = [proplists:get_value(user, U) || U <- rabbit_auth_backend_internal:list_users(),
    lists:member(quorate, [rabbit_data_coercion:to_atom(T) || T <- proplists:get_value(tags, U)])],
Hash = fun(U) -> binary:encode_hex(crypto:hash(sha256, [proplists:get_value(K, P)
    || P <- rabbit_auth_backend_internal:list_user_vhost_permissions(U, <<"/">>), K <- [configure, write, read]])) end,
binary_to_list(iolist_to_binary(["users" | [[" ", uri_string:quote(U), " ", string:lowercase(Hash(U))] || U <- Own]])).
"""
"""The word `users`, then each user with Quorate's tag and the hash of its permissions."""
LARGEST_TEXT = 65536
SIOCGIFADDR, IFREQ_SIZE = 0x8915, 40  # linux/sockios.h, linux/if.h
PEOPLE = range(1000, 60000)  # numbers of users that stand for people (Debian policy, 9.2.2)


def answer(request: Mapping[str, Any]) -> dict[str, Any]:
    """The answer to a request."""
    commands = {word: COMMANDS[word] for word in request.get("cluster", ())}
    inputs = {}
    if request.get("packages"):
        form = "${Package}\\t${db:Status-Status}\\t${Version}\\n"
        commands["packages"] = ["dpkg-query", "--show", f"--showformat={form}", *request["packages"]]
    listed = loaded_units(request.get("units", ())) if request.get("brief") else {}
    if shown := [name for name in request.get("units", ()) if name not in listed]:
        commands["units"] = ["systemctl", "show", f"--property={','.join(UNIT_PROPERTIES)}", "--", *shown]
    if request.get("volume_group"):
        report = ["--reportformat", "json", "--units", "b", "--nosuffix", "--options", disks.LVM_FIELDS]
        commands["lvm"] = ["pvs", "--segments", *report]
    schemas, variables = request.get("schemas", ()), request.get("variables", ())
    hypervisors, cinder = request.get("hypervisors", ()), request.get("cinder", "")
    if (schemas or variables or hypervisors or cinder) and os.path.exists(mariadb.SOCKET):
        commands["sql"] = [*mariadb.client(mariadb.SOCKET), "--raw", "--force"]
        inputs["sql"] = sql.queries(
            schemas, request.get("catalogue", ""), request.get("cells", ()), variables, hypervisors, cinder
        )
    if request.get("broker"):
        # The call behind `rabbitmqctl cluster_status`. The cookie is in the home folder of the user rabbitmq. Without
        # -h each call would use a new name, and the broker would never free the memory for it.
        home, where = ["env", "HOME=/var/lib/rabbitmq"], ["-timeout", "5", "-address", request["broker"]]
        commands["members"] = [*home, "erl_call", "-h", "quorate", *where, "-a", "rabbit_nodes list_members []"]
        commands["candidates"] = [*home, "erl_call", "-h", "quorate-elections", *where, "-e"]
        inputs["candidates"] = CANDIDATES
        if not request.get("brief"):
            commands["streams"] = [*home, "erl_call", "-h", "quorate-streams", *where, "-e"]
            inputs["streams"] = STREAMS
            commands["users"] = [*home, "erl_call", "-h", "quorate-users", *where, "-e"]
            inputs["users"] = USERS
    for path in request.get("devices", ()):
        commands[f"blkid {path}"] = ["blkid", "--probe", "--output", "export", path]

    replication = disks.drbd(read(proc_drbd.PATH))
    apart = [minor for minor, side in replication["devices"].items() if side["connection"] in disks.NOT_CONNECTED]
    commands |= {f"generations {minor}": ["drbdsetup", "get-gi", minor] for minor in apart}

    results = run(commands, inputs)
    results |= complete({name: commands[name] for name in LISTS if name in results and results[name]["status"] == 124})
    for minor in apart:
        replication["devices"][minor]["generations"] = results[f"generations {minor}"]["stdout"].strip()
    result: dict[str, Any] = {
        "uid": os.getuid(),
        "hostname": os.uname().nodename,
        "release": release(),
        "free": disks.free("/", "/usr", "/var"),
        "boot": read("/proc/sys/kernel/random/boot_id").strip(),
        "time": time.time(),
        "clock": clock.state() if request.get("clock") else None,
        "drbd": replication,
        "drbd_hosts": disks.drbd_hosts("/etc/drbd.d"),
        "packages": packages(results["packages"]["stdout"]) if "packages" in results else {},
        "files": {path: files.file(path) for path in request.get("files", ())},
        "units": listed | (units(results["units"]["stdout"], shown) if shown else {}),
        "addresses": addresses(request.get("addresses", ())),
        "interfaces": interfaces(request.get("interfaces", ())),
        # After the units: a unit that was active then has opened its sockets.
        "listeners": listeners(request.get("listeners", ())),
        "modules": {name: module(name) for name in request.get("modules", ())},
        "devices": {path: disks.device(path, results[f"blkid {path}"]) for path in request.get("devices", ())},
        "lvm": disks.lvm(results["lvm"]) if "lvm" in results else None,
        "pending": sorted(entries(request["pending"])) if "pending" in request else [],
        "said": {word: results[word] for word in request.get("cluster", ())},
        "sql": sql.answer(results["sql"]) if "sql" in results else None,
        "members": re.findall(r"@([\w.-]+)", results["members"]["stdout"]) if "members" in results else [],
        "streams": erlang_words(results["streams"]["stdout"]) if "streams" in results else [],
        "leaderless": leaderless(commands["candidates"], results["candidates"]) if "candidates" in results else 0,
        "galera": galera_state(request["galera"]) if request.get("galera") else {},
        "galera_aside": galera_aside.copies() if request.get("galera") else {},
        "routed_to": routed_to(request["router"]) if request.get("router") else "",
        "revisions": {folder: files.revisions(folder) for folder in request.get("revisions", ())},
        "keys": {path: files.keys(path) for path in request.get("keys", ())},
        "mounted": disks.mounted(request.get("mountpoints", ())),
        "numbers": numbers(request["numbers"]) if request.get("numbers") else {},
        "own": files.own(request.get("own", ())),
        "unreachable": {each: why for each in request.get("servers", ()) if (why := connection_error(each))},
        "folders": {path: entries(path) for path in request.get("folders", ())},
        "lines": [each for each in request.get("lines", ()) if files.has_line(*each)],
        "texts": {path: read(path)[:LARGEST_TEXT] for path in request.get("texts", ()) if os.path.isfile(path)},
    }
    if "users" in results and (words := erlang_words(results["users"]["stdout"])):
        result["broker_users"] = dict(zip(words[1::2], words[2::2], strict=True))
    if "reserves" in request:
        result["reserves"] = reserves.answer(json.loads(request["reserves"]))
    for path in request.get("reports", ()):
        with contextlib.suppress(OSError, ValueError):
            result.setdefault("reports", {})[path] = time.time() - os.path.getmtime(path), json.loads(read(path))
    if "links" in results:
        corosync = read("/etc/corosync/corosync.conf")
        result |= {"corosync_nodes": corosync_nodes(corosync), "corosync_addresses": corosync_addresses(corosync)}
    return result


def connection_error(server: str) -> str:
    """Why HOST:PORT accepts no connection; empty if it does."""
    import socket  # slow, and seldom needed

    host, _, port = server.rpartition(":")
    try:
        socket.create_connection((host.strip("[]"), int(port)), CONNECT_TIMEOUT).close()
    except (OSError, ValueError, OverflowError) as error:
        return getattr(error, "strerror", None) or str(error)
    return ""


def leaderless(command: Sequence[str], first: Result) -> int:
    """The number of queues that are candidates both in `first` and in a second, later result of the command."""
    if not (before := {*erlang_words(first["stdout"])}):
        return 0
    time.sleep(ELECTION_SECONDS)  # outside `erl_call`, because `status` and the exporter use the same node name
    second = run({"candidates": command}, {"candidates": CANDIDATES})["candidates"]
    return len(before.intersection(erlang_words(second["stdout"])))


def erlang_words(answer: str) -> list[str]:
    """The words of the string in an answer of `erl_call`; none if the call failed."""
    found = re.match(r'\{ok, "(.*)"\}', answer)
    return found[1].split() if found else []


def run(commands: Mapping[str, Sequence[str]], inputs: Mapping[str, str] | None = None) -> dict[str, Result]:
    """Runs all commands at the same time. The status 127 means not installed, and 124 that it took too long."""
    inputs = inputs or {}
    started: dict[str, tuple[subprocess.Popen[bytes], int, int]] = {}
    results: dict[str, Result] = {}
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C"}
    for name, argv in commands.items():
        # Memory files instead of pipes, which would have to be read while the commands run.
        out, err = os.memfd_create("out"), os.memfd_create("err")
        stdin = os.memfd_create("in") if name in inputs else os.open(os.devnull, os.O_RDONLY)
        if name in inputs:
            os.write(stdin, inputs[name].encode())
            os.lseek(stdin, 0, os.SEEK_SET)
        try:
            process = subprocess.Popen(argv, stdin=stdin, stdout=out, stderr=err, env=environment)
        except OSError as error:
            results[name] = {"status": 127, "stdout": "", "stderr": str(error)}
            os.close(out)
            os.close(err)
        else:
            started[name] = (process, out, err)
        finally:
            os.close(stdin)
    deadline = time.monotonic() + TIMEOUT
    for name, (process, out, err) in started.items():
        try:
            status = process.wait(max(0.0, deadline - time.monotonic()))
        except subprocess.TimeoutExpired:
            process.kill()  # no wait for its end: it may hang in the kernel, on a suspended device
            status = 124
        results[name] = {"status": status, "stdout": content(out), "stderr": content(err)}
    return results


def complete(commands: Mapping[str, Sequence[str]]) -> dict[str, Result]:
    """Repeats commands that took too long beside the others. Ends the program if one does so again."""
    results = run(commands)
    if slow := [commands[name][0] for name, result in results.items() if result["status"] == 124]:
        sys.exit(f"{' and '.join(slow)} didn't end within {TIMEOUT:g} s, twice. The host is overloaded or hangs.")
    return results


def content(descriptor: int) -> str:
    """The content of a memory file. Closes it."""
    os.lseek(descriptor, 0, os.SEEK_SET)
    with os.fdopen(descriptor, "rb") as stream:
        return stream.read().decode(errors="replace")


def release() -> dict[str, str]:
    """The distribution, os-release(5): `{"id": "debian", "version": "13", "name": "..."}`."""
    text = read("/etc/os-release")
    found = {key: value.strip().strip('"') for key, _, value in (line.partition("=") for line in text.splitlines())}
    return {"id": found.get("ID", ""), "version": found.get("VERSION_ID", ""), "name": found.get("PRETTY_NAME", "")}


def packages(text: str) -> dict[str, str]:
    """By name: versions of the packages that are completely installed."""
    rows = (line.split("\t") for line in text.splitlines())
    return {name: version for name, status, version in rows if status == "installed"}


def numbers(asked: Sequence[str]) -> dict[str, dict[str, int]]:
    """The numbers of all system users and groups. Users of people are included only if they are in `asked`."""
    users = {each.pw_name: each.pw_uid for each in pwd.getpwall()}
    groups = {each.gr_name: each.gr_gid for each in grp.getgrall()}
    for name in asked:  # a directory service may know a user without listing it
        with contextlib.suppress(KeyError):
            users[name] = pwd.getpwnam(name).pw_uid
        with contextlib.suppress(KeyError):
            groups[name] = grp.getgrnam(name).gr_gid
    return {
        "users": {name: number for name, number in users.items() if number not in PEOPLE or name in asked},
        "groups": {name: number for name, number in groups.items() if number not in PEOPLE or name in asked},
    }


def units(text: str, asked: Sequence[str]) -> dict[str, dict[str, Any]]:
    """By name as in the request, which may be an alias: the states of a unit, and when it was started and changed.

    Times are seconds since 1970 by the present clock, so they can be compared with the times of files.
    """
    found = {}
    blocks = text.strip().split("\n\n") if text else []
    booted = time.time() - time.monotonic()

    def moment(microseconds: str) -> float:
        return booted + int(microseconds) / 1e6 if microseconds.strip("0") else 0.0

    for name, block in zip(asked, blocks, strict=False):
        values = dict(line.partition("=")[::2] for line in block.splitlines())
        found[name] = {
            "load": values.get("LoadState", ""),
            "enabled": values.get("UnitFileState", ""),
            "active": values.get("ActiveState", ""),
            "stale": values.get("NeedDaemonReload") == "yes",
            "started": moment(values.get("InactiveExitTimestampMonotonic", "")),
            "changed": moment(values.get("StateChangeTimestampMonotonic", "")),
        }
    return found


def loaded_units(asked: Sequence[str]) -> dict[str, dict[str, Any]]:
    """Only whether units are active, in a tenth of the time of `units`. It lacks aliases and unloaded units."""
    command = ["systemctl", "list-units", "--all", "--plain", "--full", "--no-legend", "--", *asked]
    rows = map(str.split, run({"": command})[""]["stdout"].splitlines())
    unknown = {"enabled": "", "stale": False, "started": 0.0, "changed": 0.0}
    return {row[0]: {"load": row[1], "active": row[2], **unknown} for row in rows if row[3:] and row[0] in asked}


def addresses(asked: Iterable[str]) -> dict[str, bool]:
    """By address: whether it belongs to this host. Only then can a socket be bound to it."""
    import socket  # here, because it takes long to load, and only the first inspection needs it

    found = {}
    for address in asked:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            try:
                probe.bind((address, 0))
                found[address] = True
            except OSError:
                found[address] = False
    return found


def interfaces(asked: Iterable[str]) -> dict[str, str | None]:
    """By network interface: its IPv4 address, or an empty text. None: there is no such interface."""
    return {name: address_of(name) if os.path.exists(f"/sys/class/net/{name}") else None for name in asked}


def address_of(interface: str) -> str:
    """The first IPv4 address of an interface, or an empty text (netdevice(7))."""
    import fcntl  # here, because only hosts with a provider network need them
    import socket

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        try:
            answer = fcntl.ioctl(any_socket, SIOCGIFADDR, interface.encode().ljust(IFREQ_SIZE, b"\0"))
        except OSError:
            return ""
    return socket.inet_ntoa(answer[20:24])


def listeners(asked: Sequence[str]) -> dict[str, bool]:
    """By ADDRESS:PORT: whether a TCP socket listens there, or at this port of all addresses. Empty if that is unknown:
    `apply` restarts a service that doesn't listen.
    """
    rows = read("/proc/net/tcp") if asked else ""
    if not rows:
        return {}
    # Hexadecimal, and the address in the byte order of the host. In an IPv6 socket's address, IPv4 is the last part.
    rows += read("/proc/net/tcp6")
    found = set(re.findall(r": [0-9A-F]*([0-9A-F]{8}:[0-9A-F]{4}) [0-9A-F]+:[0-9A-F]{4} 0A ", rows))

    def listens(place: str) -> bool:
        address, _, port = place.rpartition(":")
        number = int.from_bytes(map(int, address.split(".")), sys.byteorder)
        return not found.isdisjoint({f"{number:08X}:{int(port):04X}", f"{0:08X}:{int(port):04X}"})

    return {place: listens(place) for place in asked}


def module(name: str) -> bool:
    """Whether the running kernel has a module, loaded or not."""
    if os.path.isdir(f"/sys/module/{name}"):
        return True
    folder = f"/lib/modules/{os.uname().release}"
    available = read(f"{folder}/modules.dep") + read(f"{folder}/modules.builtin")
    return re.search(rf"(^|/){re.escape(name)}\.ko", available, re.MULTILINE) is not None


def corosync_nodes(text: str) -> dict[str, str]:
    """By node id: names in corosync.conf(5)."""
    found = {}
    for block in re.findall(r"^\s*node\s*\{([^}]*)\}", text, re.MULTILINE):
        pairs = dict(re.findall(r"^\s*(\w+)\s*:\s*(\S+)\s*$", block, re.MULTILINE))
        if "nodeid" in pairs and "name" in pairs:
            found[pairs["nodeid"]] = pairs["name"]
    return found


def corosync_addresses(text: str) -> dict[str, list[str]]:
    """By node name: the addresses of its links in corosync.conf(5)."""
    blocks = re.findall(r"^\s*node\s*\{([^}]*)\}", text, re.MULTILINE)
    names = ((re.search(r"^\s*name\s*:\s*(\S+)\s*$", block, re.MULTILINE), block) for block in blocks)
    address = re.compile(r"^\s*ring\d_addr\s*:\s*(\S+)\s*$", re.MULTILINE)
    return {name[1]: address.findall(block) for name, block in names if name}


if __name__ == "__main__":
    json.dump(answer(json.load(sys.stdin)), sys.stdout)
