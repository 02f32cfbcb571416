#!/usr/bin/python3 -IS
"""Gives a server of an OVN database its file before its first start, and removes the server that it replaces.

    ovn-database create FILE SCHEMA NAME ADDRESS OTHER...
    ovn-database join FILE NAME CONTROL

The servers of a database form a Raft cluster. With OVN's own script, one node creates the cluster whenever it has no
file, also after the loss of its disk. It would then be alone with an empty database, beside the other two. Here it
creates a cluster only if FILE.begins exists, which `quorate apply` writes once. In all other cases it joins the others.

A server without its file is a new member. The cluster still counts the old one, which never returns, so it could lose
one server less. `join` waits until the new member has joined, and removes the old one with the same address.

After the loss of two files, `quorate recover` writes FILE.recovers. The last server then begins a new cluster with its
data, and keeps the old file as FILE.before-recovery.
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import time

ELECTION = 4000
"""Milliseconds without the leader until another one is elected. OVN's default is 1000, which busy machines exceed."""
INTERVAL = 0.5
NEVER_JOINED = 2
"""An exit status of `ovsdb-tool db-cid`."""


def create(file: str, schema: str, name: str, address: str, *others: str) -> None:
    """Creates the file, if there is none. After an interruption there is the whole file, or none.

    Wherever there is one, there is also FILE.started, for `quorate apply`.
    """
    begins, joins = f"{file}.begins", f"{file}.joins"
    if os.path.exists(file):
        # Without this, the node would create another cluster after the loss of its file.
        remove(begins)
        if os.path.exists(f"{file}.recovers"):
            recover(file, schema, address)
        return
    new = f"{file}.new"
    remove(new)
    if os.path.exists(begins):
        run("ovsdb-tool", f"--election-timer={ELECTION}", "create-cluster", new, schema, address)
    else:
        open(joins, "w").close()
        run("ovsdb-tool", "join-cluster", new, name, address, *others)
    open(f"{file}.started", "w").close()
    os.rename(new, file)
    remove(begins)


def recover(file: str, schema: str, address: str) -> None:
    """Replaces the file by that of a new cluster with the same data. After an interruption it can run again."""
    new, data, old = f"{file}.new", f"{file}.standalone", f"{file}.before-recovery"
    for path in (new, data):
        remove(path)
    is_empty = subprocess.run(("ovsdb-tool", "db-cid", file), capture_output=True).returncode == NEVER_JOINED
    if not is_empty:
        run("ovsdb-tool", "cluster-to-standalone", data, file)
    run("ovsdb-tool", f"--election-timer={ELECTION}", "create-cluster", new, schema if is_empty else data, address)
    raise_index(new)
    shutil.copy(file, old)
    os.rename(new, file)
    for path in (data, f"{file}.recovers"):
        remove(path)


def raise_index(file: str) -> None:
    """Lets a new cluster's log begin after that of each earlier one. The format is in ovsdb(5).

    Until they restart, clients refuse a server with a lower index than they have seen. The time in milliseconds is
    higher than any number of changes.
    """
    offset = time.time_ns() // 10**6
    with open(file, "r+b") as stream:
        records = [json.loads(line) for line in stream.read().splitlines()[1::2]]
        stream.seek(0)
        stream.truncate()
        for record in records:
            raised = {key: value + offset for key, value in record.items() if key.endswith("index")}
            line = f"{json.dumps(record | raised)}\n".encode()
            digest = hashlib.sha1(line, usedforsecurity=False).hexdigest()
            stream.write(f"OVSDB CLUSTER {len(line)} {digest}\n".encode() + line)
        stream.flush()
        os.fsync(stream.fileno())


def join(file: str, name: str, control: str) -> None:
    """Waits until a new member has joined, and removes its predecessor."""
    joins = f"{file}.joins"
    while os.path.exists(joins):
        status = run("ovs-appctl", "-t", control, "cluster/status", name, check=False)
        if "\nStatus: cluster member\n" in status:
            old = predecessors(status)
            if not old:
                remove(joins)
                return
            run("ovs-appctl", "-t", control, "cluster/kick", name, old[0], check=False)
        time.sleep(INTERVAL)


def predecessors(status: str) -> "list[str]":
    """The IDs of other members with the address of this one, from the output of `cluster/status`."""
    members = re.findall(r"^    ([0-9a-f]+) \([0-9a-f]+ at (\S+)\)(.*)$", status, re.MULTILINE)
    own = [address for _, address, more in members if "(self)" in more]
    return [id_ for id_, address, more in members if address in own and "(self)" not in more]


def remove(path: str) -> None:
    """Removes a file, if it exists."""
    if os.path.exists(path):
        os.unlink(path)


def run(*command: str, check: bool = True) -> str:
    """Runs a program and returns its output. Its errors go to the journal."""
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, check=check).stdout


if __name__ == "__main__":
    if sys.argv[1] == "create":
        create(*sys.argv[2:])
    else:
        join(*sys.argv[2:])
