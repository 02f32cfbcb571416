#!/usr/bin/python3 -IS
"""Starts this node's MariaDB in its Galera cluster: joins the cluster if it runs, or begins it with the newest data.

    galera-start DATA NOTE ACCOUNTS OWN-NAME NAME=ADDRESS:PORT...

After an orderly stop or a power failure of all nodes no cluster runs, and one node must begin it. The last acknowledged
changes may be on one node alone. So a node begins the cluster only if

- all other nodes have answered that their servers don't run, and how recent their data is;
- no data is newer, and it is the first of those with the same data.

A node that doesn't answer may have newer data, or may run the cluster. So the others wait for it. Only an operator can
know that it is lost for good. A file `WITHOUT` + its name, on any node, says so for one start. The same holds for a
node that can't read the position of its data: an unknown position is never an old one. Data of two histories can't be
compared, so the file `CHOSEN` must name one. `quorate recover` creates these files.

A cluster that begins without a node gets a new history. So data of the cluster's own history is never newer than the
cluster. Any other data is set aside before a transfer overwrites it (`galera.aside`).

Galera erases the position in its file during every schema change. After a crash in that time, the storage engine still
has it. The change may be half done, so such a node gets a copy of all data, or gives one to all others.

The nodes ask each other through `galera.state`. A node notes that it begins, and then asks the others once more. So two
nodes never begin at the same time.

If a server still runs, but has lost the majority, the killed ones join it again. Galera has saved its last members
(`VIEW`), and continues as soon as all of them are connected. If that is impossible, `galera.state` ends that server.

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

from quorate.node.galera import aside as galera_aside

TYPE_CHECKING = False  # as in `typing`, without its import
if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping
    from typing import Any, NoReturn

    State = Mapping[str, Any]
    """A node's answer (`galera.state`); empty if there is none."""


SERVER = "/usr/sbin/mariadbd"
WITHOUT = "/run/quorate-without-"
CHOSEN = "/run/quorate-galera-chosen"
STARTED = time.time()
POSITION, VIEW = "grastate.dat", "gvwstate.dat"
"""Galera's files: the position of an orderly stop, and the last members."""
TABLES, TRANSFER = "ibdata1", "sst_in_progress"
"""The first one exists if there is data, the second one while another node's data replaces it."""
INSTALLING = "quorate_installing"
"""Exists until a new database is complete."""
INTERVAL = 0.5
TIMEOUT = 1.0
START_LIMIT = 900
"""Seconds in which MariaDB must report progress to systemd after this program."""
NEVER_STARTED, DAMAGED = 0, -1
"""Positions without a change: no data yet, and data that only a transfer from another node can repair. Galera counts
changes from 1."""

JOIN, REJOIN, BEGIN = "join", "rejoin", "begin"
DIVERGED = "the nodes have data of different clusters"


def decide(own: str, nodes: "Mapping[str, State]", without: "Collection[str]" = ()) -> str:
    """What this node does now: JOIN, REJOIN, BEGIN, or the reason why it waits."""
    others = {name: state for name, state in nodes.items() if name != own}
    if any(state.get("primary") for state in others.values()):
        return JOIN
    if running := [name for name, state in others.items() if state.get("state")]:
        return REJOIN if nodes[own]["view"] else f"{running[0]} has no majority of the servers"
    if beginning := [name for name, state in others.items() if state.get("begins")]:
        return f"{beginning[0]} begins the cluster"
    if silent := [name for name in unknown(nodes, without) if name != own]:
        return f"{' and '.join(silent)} may have newer data"
    if "change" not in nodes[own]:
        return "the position of its own data is unknown"
    known = {name: state for name, state in nodes.items() if "change" in state}
    if chosen := {state["cluster"] for state in known.values() if state.get("chosen")}:
        known = {name: state for name, state in known.items() if state["cluster"] in chosen}
    if len({state["cluster"] for state in known.values() if state["change"] > NEVER_STARTED}) > 1:
        return DIVERGED
    newest = max(known, key=lambda name: (known[name]["change"], not known[name].get("interrupted")))
    if known[newest]["change"] <= NEVER_STARTED and any(state["change"] == DAMAGED for state in known.values()):
        return "no node has usable data"
    return BEGIN if newest == own else f"{newest} has the newest data, and begins the cluster"


def unknown(nodes: "Mapping[str, State]", without: "Collection[str]" = ()) -> "list[str]":
    """The nodes that haven't told how recent their data is."""
    return [name for name, state in nodes.items() if "change" not in state and name not in without]


def may_be_newer(own: "State", nodes: "Mapping[str, State]") -> bool:
    """Whether this node may have changes that the running servers lack."""
    if "change" not in own:
        return True
    covered = {own["cluster"]}
    for state in nodes.values():
        cluster, change = state.get("continues") or ("", DAMAGED)
        if cluster == own["cluster"] and change >= own["change"]:
            covered.add(state.get("history"))
    running = [state for state in nodes.values() if state.get("primary")] or nodes.values()
    histories = {state["history"] for state in running if "history" in state}
    return own["change"] > NEVER_STARTED and not histories <= covered


def position(data: str) -> "dict[str, Any]":
    """The `cluster` of this node's data, its last `change`, and whether Galera's work on it was `interrupted`. The
    first two are missing if they are unknown.
    """
    saved: dict[str, str] = {}
    with contextlib.suppress(FileNotFoundError), open(f"{data}/{POSITION}", encoding="ascii", errors="replace") as file:
        saved = dict(re.findall(r"^(\w+): +(\S+)", file.read(), re.MULTILINE))
    if saved.get("uuid", "").strip("0-") and "seqno" in saved:
        change = int(saved["seqno"])
        return {"cluster": saved["uuid"], "change": change} if change >= 0 else recovered()
    if os.path.exists(f"{data}/{TRANSFER}"):
        return {"cluster": "", "change": DAMAGED, "interrupted": True}
    if not os.path.exists(f"{data}/{TABLES}") or os.path.exists(f"{data}/{INSTALLING}"):
        return {"cluster": "", "change": NEVER_STARTED}
    return recovered() | {"interrupted": True}


def recovered() -> "dict[str, Any]":
    """The position after a crash: MariaDB finds it in the logs of its storage engine."""
    done = subprocess.run([SERVER, "--wsrep-recover", "--disable-log-error"], capture_output=True, text=True)
    found = re.search(r"WSREP: Recovered position: ([\w-]+):(\d+)", done.stderr)
    if done.returncode or not found or not found[1].strip("0-"):
        sys.stderr.write(f"{done.stderr}MariaDB can't find the position of its data\n")
        return {}
    return {"cluster": found[1], "change": int(found[2])}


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
    """The nodes that an operator has declared as lost during this start, here or on another node."""
    here = {name for name in nodes.keys() - {own} if is_declared(WITHOUT + name)}
    return here.union(*(state.get("without", ()) for state in nodes.values()))


def is_declared(path: str) -> bool:
    """Whether an operator has created this file during this start. Since an earlier one, the data may have changed."""
    try:
        return os.path.getmtime(path) >= STARTED
    except FileNotFoundError:
        return False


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


def consider(own: str, nodes: "Mapping[str, State]", note: "dict[str, Any]") -> str:
    """One round of the wait. Updates the note, and returns JOIN, REJOIN or BEGIN; or nothing to ask again."""
    note["chosen"] = is_declared(CHOSEN)
    without = lost(own, nodes)
    decision = decide(own, nodes, without)
    if decision == BEGIN and not note["begins"]:
        note |= {"begins": True, "waits": "", "unknown": []}
        return ""
    if decision == BEGIN:
        note |= {"without": unknown(nodes), "continues": (note["cluster"], note["change"])}
    if decision in (JOIN, REJOIN, BEGIN):
        return decision
    awaited = [name for name in unknown(nodes, without) if name != own]
    note |= {"begins": False, "waits": decision, "unknown": awaited, "without": sorted(without)}
    return ""


def copy_name(note: "State") -> str:
    """The name under which this data is set aside. A start after a failed transfer needs no second copy."""
    if "change" in note:
        return f"{note['cluster']}-{note['change']}"
    return time.strftime("unknown-%Y%m%dT%H%M%SZ", time.gmtime(STARTED))


def donors(nodes: "Mapping[str, State]") -> "list[str]":
    """The servers from which this node prefers its data. The first host is the last choice: it is the usual writer.

    A server in a transfer is left out. It overlooks members that join in that time, and sends them too few changes.
    """
    return [name for name in reversed([*nodes]) if nodes[name].get("healthy")]


def wait(own: str, endpoints: "Mapping[str, str]", data: str, path: str, note: "dict[str, Any]") -> str:
    """Waits until this node can begin or join the cluster, and returns which of the two."""
    said = ""

    def publish() -> None:
        nonlocal said
        write(path, note)
        if note["waits"] not in (said, ""):
            sys.stderr.write(f"waiting: {(said := note['waits'])}\n")
        tell_systemd(f"Waiting: {said}")

    while True:
        nodes = {name: note if name == own else ask(endpoint) for name, endpoint in endpoints.items()}
        decision = consider(own, nodes, note)
        if decision in (JOIN, REJOIN) and may_be_newer(note, nodes) and not galera_aside.has(copy_name(note)):
            note |= {"begins": False, "waits": "its own data may be newer, and is being set aside", "unknown": []}
            if problem := galera_aside.keep(data, copy_name(note), publish):
                note["waits"] = f"its own data may be newer, and can't be set aside: {problem}"
        elif decision:
            note["donors"] = donors(nodes)
            return decision
        publish()
        if not note["begins"]:
            time.sleep(INTERVAL)


def options(decision: str, data: str, accounts: str, note: "State") -> "Iterator[str]":
    """Prepares the data, and gives the options of the server."""
    if decision != REJOIN:
        remove(f"{data}/{VIEW}")
    if decision == BEGIN:
        yield "--wsrep-new-cluster"
        remove(f"{data}/{TRANSFER}")  # of a transfer of single changes, which leaves the data usable
        if note["change"] == NEVER_STARTED:
            install(data, accounts)
            return
        if note["without"] or note.get("interrupted"):
            # A new history, so all others get a copy. A lost node that comes back after all must not continue with
            # changes that others lack, and no other node has the part of an interrupted schema change.
            remove(f"{data}/{POSITION}")
            yield f"--wsrep-start-position={new_history()}:{note['change']}"
            return
        permit(f"{data}/{POSITION}")
    else:
        remove(f"{data}/{INSTALLING}")
    if note.get("donors"):
        yield f"--wsrep-sst-donor={','.join(note['donors'])},"  # the last comma permits others if these are lost
    if note.get("change", DAMAGED) > NEVER_STARTED and not note.get("interrupted"):
        yield f"--wsrep-start-position={note['cluster']}:{note['change']}"


def new_history() -> uuid.UUID:
    """With the current time in it, like Galera's own."""
    return uuid.uuid1(node=int.from_bytes(os.urandom(6)))


def remove(path: str) -> None:
    """Removes a file, if it exists."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(path)


def install(data: str, accounts: str) -> None:
    """Creates a new database, in which only root can log in, through the Unix socket; and the given accounts."""
    command = ["mariadb-install-db", f"--datadir={data}", f"--extra-file={accounts}", "--skip-name-resolve"]
    command += ["--auth-root-authentication-method=socket", "--auth-root-socket-user=root", "--skip-test-db"]
    with open(f"{data}/{INSTALLING}", "w", encoding="ascii"):
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    remove(f"{data}/{INSTALLING}")


def permit(path: str) -> None:
    """Lets Galera begin from this data. It permits that only to the last node of an orderly stop."""
    with open(path, encoding="ascii") as file:
        text = file.read()
    with open(f"{path}.new", "w", encoding="ascii") as file:
        file.write(text.replace("safe_to_bootstrap: 0", "safe_to_bootstrap: 1"))
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, path)


def first_note(data: str) -> "dict[str, Any]":
    """What this node tells the others at first."""
    note = position(data) | {"process": os.getpid(), "begins": False, "waits": "", "without": []}
    # Without a position in its file, Galera could prefer the data of the running server, even if that is older.
    has_view = os.path.exists(f"{data}/{VIEW}") and os.path.getsize(f"{data}/{VIEW}") > 0
    return note | {"view": has_view and "change" in note and not note.get("interrupted")}


def main(data: str, path: str, accounts: str, own: str, *nodes: str) -> "NoReturn":
    """Decides, and becomes MariaDB."""
    note = first_note(data)
    endpoints = dict(each.split("=", 1) for each in nodes)
    decision = wait(own, endpoints, data, path, note)
    arguments = list(options(decision, data, accounts, note))
    note = note if decision == BEGIN else {"process": os.getpid(), "rejoins": decision == REJOIN}
    write(path, note | {"peers": [endpoint for name, endpoint in endpoints.items() if name != own]})
    tell_systemd("Starting")
    os.execv(SERVER, [SERVER, *arguments])


if __name__ == "__main__":
    main(*sys.argv[1:])
