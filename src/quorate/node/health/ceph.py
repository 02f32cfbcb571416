"""The tests of Ceph, with the key of a service. They use Ceph's own client, and write nothing."""

import contextlib
import json
import math
import time
from collections.abc import Collection, Iterator, Mapping
from importlib import import_module
from typing import Any

from quorate.node.health.checks import LIMIT, LONGEST_DETAIL

POOLS_EVERY = 60
"""Seconds."""
SETTINGS = {
    **dict.fromkeys(("client_mount_timeout", "rados_mon_op_timeout", "rados_osd_op_timeout"), f"{LIMIT:g}"),
    "ms_async_op_threads": "1",
    "log_to_stderr": "false",
    "err_to_stderr": "false",
    "admin_socket": "",
}


class Client:
    """One connection. It is replaced after a failure, because TCP would wait minutes between its attempts."""

    def __init__(self, store: Mapping[str, Any]) -> None:
        self._store = store
        self._connection: Any = None
        self._pools: dict[str, Any] = {}
        self._listed = -math.inf

    def read(self) -> None:
        """Reads from the pool. It also asks a monitor: without them, old connections work, but no server can start."""
        with self._connected() as rados:
            self._connection.get_cluster_stats()  # a command would add a line to Ceph's audit log
            with self._connection.open_ioctx(self._store["pool"]) as pool, contextlib.suppress(rados.ObjectNotFound):
                pool.read("rbd_info")

    def survey(self, pools: Collection[str]) -> dict[str, Any]:
        """Ceph's failed health `checks`, and the space and the redundancy of these `pools`."""
        with self._connected():
            checks = self._command("health")["checks"]
            if time.monotonic() - self._listed > POOLS_EVERY:
                self._pools, self._listed = self._describe(pools), time.monotonic()
        failed = {
            name: [each["severity"], each["summary"]["message"][:LONGEST_DETAIL]]
            for name, each in checks.items()
            if not each.get("muted")
        }
        return {"checks": failed, "pools": self._pools}

    def _describe(self, pools: Collection[str]) -> dict[str, Any]:
        space = {each["name"]: each["stats"] for each in self._command("df")["pools"]}
        rules = {each["rule_id"]: each["steps"] for each in self._command("osd crush rule dump")}
        return {
            name: {
                "used": space[name]["stored"],
                "available": space[name]["max_avail"],
                "weakness": weakness(each, rules[each["crush_rule"]]),
            }
            for each in self._command("osd pool ls", detail="detail")
            if (name := each["pool_name"]) in pools and name in space
        }

    @contextlib.contextmanager
    def _connected(self) -> Iterator[Any]:
        rados = import_module("rados")
        try:
            if self._connection is None:
                self._connection = rados.Rados(
                    rados_id=self._store["user"], conffile=self._store["file"], conf=SETTINGS
                )
                self._connection.connect()
            yield rados
        except Exception as error:
            failed, self._connection = self._connection, None
            if failed:
                failed.shutdown()
            if isinstance(error, rados.TimedOut | TimeoutError):
                raise TimeoutError(f"no answer within {LIMIT:g} s") from None
            raise

    def _command(self, prefix: str, **options: str) -> Any:
        request = json.dumps({"prefix": prefix, "format": "json", **options})
        status, answer, message = self._connection.mon_command(request, b"")
        if status:
            raise OSError(-status, f"`ceph {prefix}` has failed {message}")
        return json.loads(answer)


def weakness(pool: Mapping[str, Any], steps: Collection[Mapping[str, Any]]) -> str:
    """Why the loss of a host stops a pool with these steps in its CRUSH rule; empty if it doesn't."""
    if pool["size"] <= pool["min_size"]:
        return f"size {pool['size']}, min_size {pool['min_size']}"
    choices = [each for each in steps if each["op"].startswith("choose")]
    if not choices or choices[-1]["type"] != "osd":
        return ""
    count = choices[-1]["num"]
    together = count if count > 0 and choices[1:] else pool["size"]
    return "failure domain osd" if pool["size"] - together < pool["min_size"] else ""
