#!/usr/bin/python3 -ESs
"""Starts this node's MariaDB in its Galera cluster: joins the cluster if it runs, or begins it with the newest data.

    galera-start DATA NOTE ACCOUNTS OWN-NAME NAME=ADDRESS:PORT...

After an orderly stop or a power failure of all nodes no cluster runs, and one node must begin it. The last acknowledged
changes may be on one node alone. So a node begins the cluster only if

- all other nodes have answered that their servers don't run, and how recent their data is;
- no data is newer, and it is the first of those with the same data.

A node that doesn't answer may have newer data, or may run the cluster. So the others wait for it. Only an operator can
know that it is lost for good. A file `WITHOUT` + its name, on any node, says so.

The nodes ask each other through `galera_state`. A node notes that it begins, and then asks the others once more. So two
nodes never begin at the same time.

If a server still runs, but has lost the majority, the killed ones join it again. Galera has saved its last members
(`VIEW`), and continues as soon as all of them are connected.

This process becomes MariaDB. Until then systemd shows what it waits for.
"""

import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request
import uuid

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping
    from typing import Any, NoReturn

    State = Mapping[str, Any]
    """A node's answer (`galera_state`); empty if there is none."""

SERVER = "/usr/sbin/mariadbd"
WITHOUT = "/run/quorate-without-"
POSITION, VIEW = "grastate.dat", "gvwstate.dat"
"""Galera's files: the position of an orderly stop, and the last members."""
INTERVAL = 0.5
TIMEOUT = 1.0
START_LIMIT = 900
"""Seconds in which MariaDB must report progress to systemd after this program."""
NEVER_STARTED, DAMAGED = 0, -1
"""Positions without a change: no data yet, and data that only a transfer from another node can repair. Galera counts
changes from 1."""

JOIN, REJOIN, BEGIN = "join", "rejoin", "begin"


def decide(own: str, nodes: "Mapping[str, State]", without: "Collection[str]" = ()) -> str:
    """What this node does now: JOIN, REJOIN, BEGIN, or the reason why it waits."""
    others = {name: state for name, state in nodes.items() if name != own}
    if any(state.get("primary") for state in others.values()):
        return JOIN
    if running := [name for name, state in others.items() if state.get("state")]:
        return REJOIN if nodes[own]["view"] else f"{running[0]} has no majority of the servers"
    if beginning := [name for name, state in others.items() if state.get("begins")]:
        return f"{beginning[0]} begins the cluster"
    if silent := unknown(nodes, without):
        return f"{' and '.join(silent)} may have newer data"
    known = {name: state for name, state in nodes.items() if "change" in state}
    if len({state["cluster"] for state in known.values() if state["change"] > NEVER_STARTED}) > 1:
        return "the nodes have data of different clusters"
    newest = max(known, key=lambda name: known[name]["change"])
    if known[newest]["change"] == DAMAGED:
        return "no node has usable data"
    return BEGIN if newest == own else f"{newest} has the newest data, and begins the cluster"


def unknown(nodes: "Mapping[str, State]", without: "Collection[str]" = ()) -> "list[str]":
    """The nodes that haven't told how recent their data is."""
    return [name for name, state in nodes.items() if "change" not in state and name not in without]


def position(data: str) -> "tuple[str, int]":
    """The cluster of this node's data, and its last change."""
    try:
        with open(f"{data}/{POSITION}", encoding="ascii") as file:
            saved = dict(re.findall(r"^(\w+): +(\S+)", file.read(), re.MULTILINE))
    except FileNotFoundError:
        return "", NEVER_STARTED
    if not saved.keys() >= {"uuid", "seqno"}:  # the file is empty until the first transfer has ended
        return recovered() if os.path.exists(f"{data}/ibdata1") else ("", NEVER_STARTED)
    cluster, change = saved["uuid"], int(saved["seqno"])
    if not cluster.strip("0-"):
        return "", DAMAGED
    return (cluster, change) if change >= 0 else recovered()


def recovered() -> "tuple[str, int]":
    """The same after a crash: MariaDB finds it in the logs of its storage engine."""
    done = subprocess.run([SERVER, "--wsrep-recover", "--disable-log-error"], capture_output=True, text=True)
    found = re.search(r"WSREP: Recovered position: ([\w-]+):(-?\d+)", done.stderr)
    if done.returncode or not found:
        sys.stderr.write(done.stderr)
        raise SystemExit("MariaDB can't recover its data")
    return found[1], max(int(found[2]), DAMAGED)


def ask(endpoint: str) -> "State":
    """Another node's state."""
    request = urllib.request.Request(f"http://{endpoint}/")
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        try:
            answer = opener.open(request, timeout=TIMEOUT)
        except urllib.error.HTTPError as error:  # 503 has the same body
            answer = error
        with answer:
            state: State = json.load(answer)
            return state
    except (OSError, ValueError):
        return {}


def lost(own: str, nodes: "Mapping[str, State]") -> "set[str]":
    """The nodes that an operator has declared as lost, here or on another node."""
    here = {name for name in nodes if name != own and os.path.exists(WITHOUT + name)}
    return here.union(*(state.get("without", ()) for state in nodes.values()))


def write(path: str, note: "State") -> None:
    """Replaces the note of this node in one step."""
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        json.dump(note, file)
    os.replace(file.name, path)


def tell_systemd(state: str) -> None:
    """Shows the state of this start, and extends its time limit (sd_notify(3))."""
    if path := os.environ.get("NOTIFY_SOCKET"):
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifier:
            message = f"STATUS={state}\nEXTEND_TIMEOUT_USEC={START_LIMIT * 10**6}"
            notifier.sendto(message.encode(), path.replace("@", "\0", 1) if path[0] == "@" else path)


def wait(own: str, endpoints: "Mapping[str, str]", path: str, note: "dict[str, Any]") -> str:
    """Waits until this node can begin or join the cluster, and returns which of the two."""
    said = ""
    while True:
        nodes = {name: note if name == own else ask(endpoint) for name, endpoint in endpoints.items()}
        without = lost(own, nodes)
        decision = decide(own, nodes, without)
        if decision == BEGIN and not note["begins"]:
            note |= {"begins": True, "waits": "", "unknown": []}
            write(path, note)
            continue
        if decision in (JOIN, REJOIN, BEGIN):
            note["without"] = unknown(nodes)
            return decision
        note |= {"begins": False, "waits": decision, "unknown": unknown(nodes, without), "without": sorted(without)}
        write(path, note)
        if decision != said:
            sys.stderr.write(f"waiting: {decision}\n")
            said = decision
        tell_systemd(f"Waiting: {decision}")
        time.sleep(INTERVAL)


def options(decision: str, data: str, accounts: str, note: "State") -> "Iterator[str]":
    """Prepares the data, and gives the options of the server."""
    if decision != REJOIN:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f"{data}/{VIEW}")
    if decision == BEGIN:
        yield "--wsrep-new-cluster"
        if note["change"] == NEVER_STARTED:
            install(data, accounts)
            return
        if note["without"]:
            # A new history: a lost node that comes back after all must not continue with changes that others lack.
            os.unlink(f"{data}/{POSITION}")
            yield f"--wsrep-start-position={uuid.uuid4()}:{note['change']}"
            return
        permit(f"{data}/{POSITION}")
    if note["change"] > NEVER_STARTED:
        yield f"--wsrep-start-position={note['cluster']}:{note['change']}"


def install(data: str, accounts: str) -> None:
    """Creates a new database, in which only root can log in, through the Unix socket; and the given accounts."""
    command = ["mariadb-install-db", f"--datadir={data}", f"--extra-file={accounts}", "--skip-name-resolve"]
    command += ["--auth-root-authentication-method=socket", "--auth-root-socket-user=root", "--skip-test-db"]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


def permit(path: str) -> None:
    """Lets Galera begin from this data. It permits that only to the last node of an orderly stop."""
    with open(path, encoding="ascii") as file:
        text = file.read()
    with open(f"{path}.new", "w", encoding="ascii") as file:
        file.write(text.replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1"))
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, path)


def main(data: str, path: str, accounts: str, own: str, *nodes: str) -> "NoReturn":
    """Decides, and becomes MariaDB."""
    cluster, change = position(data)
    view = os.path.exists(f"{data}/{VIEW}") and os.path.getsize(f"{data}/{VIEW}") > 0
    note = {"process": os.getpid(), "cluster": cluster, "change": change, "view": view, "begins": False, "waits": ""}
    note["without"] = []
    decision = wait(own, dict(each.split("=", 1) for each in nodes), path, note)
    arguments = list(options(decision, data, accounts, note))
    if decision != BEGIN:
        write(path, {"process": os.getpid()})
    tell_systemd("Starting")
    os.execv(SERVER, [SERVER, *arguments])


if __name__ == "__main__":
    main(*sys.argv[1:])
