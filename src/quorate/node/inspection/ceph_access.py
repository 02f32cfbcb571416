"""Logs in to Ceph and opens pools. Prints the problems as a JSON list of sentences.

The request on stdin has `monitors` and `logins`, each with `user`, `key` and `pool`. Besides the standard library this
needs Ceph's own client, which the services on the host need, too.
"""

import json
import socket
import sys
from importlib import import_module

PORTS = (3300, 6789)
TIMEOUT = 20


def is_reachable(monitor: str) -> bool:
    """Whether a monitor accepts connections, with either version of the protocol."""
    for port in PORTS:
        try:
            socket.create_connection((monitor, port), 3).close()
        except OSError:
            continue
        return True
    return False


def problem(monitors: list[str], user: str, key: str, pool: str) -> str:
    """Why a user can't use a pool; empty if it can."""
    rados, rbd = import_module("rados"), import_module("rbd")
    timeouts = dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), str(TIMEOUT))
    settings = {"mon_host": ",".join(monitors), "key": key, "keyring": "/dev/null", **timeouts}
    client = rados.Rados(rados_id=user, conffile=None, conf=settings)
    try:
        client.connect()
    except (rados.PermissionError, rados.PermissionDeniedError):
        return f"Ceph rejects the key of client.{user}, or has no such user"
    except rados.Error as error:
        return f"client.{user} can't log in to Ceph: {error}"
    try:
        with client.open_ioctx(pool) as opened:
            rbd.RBD().list(opened)
    except rados.ObjectNotFound:
        return f"Ceph has no pool {pool}"
    except (rados.Error, rbd.Error) as error:
        return f"client.{user} can't read the pool {pool}: {error}"
    finally:
        client.shutdown()
    return ""


def main() -> None:
    """Reads the request, and prints the answer."""
    request = json.load(sys.stdin)
    problems = [f"no monitor of Ceph is reachable: {', '.join(request['monitors'])}"]
    if any(map(is_reachable, request["monitors"])):
        problems = [problem(request["monitors"], **login) for login in request["logins"]]
    print(json.dumps(list(dict.fromkeys(filter(None, problems)))))


if __name__ == "__main__":
    main()
