#!/usr/bin/python3 -IS
"""Starts a server from a volume, gives it a floating IP, and deletes all again: `canary SETTINGS ACCOUNT RESULT`.

It is an ordinary member of its own project, and runs on the controller with the API address. Each run first deletes
what an interrupted one has left. It deletes only objects of its project that have its name.
"""

import json
import math
import sys
import time
import urllib.parse
from collections.abc import Callable, Mapping
from typing import Any

from quorate.node.health import conditions
from quorate.node.health.checks import LONGEST_DETAIL
from quorate.node.inspection.files import read
from quorate.node.shared.addresses import has_address
from quorate.node.shared.cloud import Cloud, Rejected
from quorate.node.shared.errors import Failed

NAME = "quorate-canary"
SUBNET = "198.51.100.0/29"
"""For documentation only (RFC 5737), so it overlaps no external network."""
PATIENCE, POLL, RETRY = 30, 2, 60
"""Seconds: for an API that is failing over, between two questions, and until the next run after a failure."""
PLACES = {"server": ("compute", "/v2.1"), "flavor": ("compute", "/v2.1"), "volume": ("block-storage", "/v3")}
PLACES |= {"image": ("image", "/v2")}
NEUTRON = "network", "/v2.0"


class Run:
    """One run."""

    def __init__(self, settings: Mapping[str, Any], account: Mapping[str, str]) -> None:
        self._settings, self._account = settings, account
        self._cloud = Cloud({**settings["urls"], "authority": settings["authority"], "patience": PATIENCE})
        self._ids: dict[str, str] = {}
        self._end = 0.0
        self.steps: dict[str, tuple[float, str]] = {}
        """The seconds and the error of each."""

    def perform(self) -> bool:
        """Returns whether all steps have succeeded."""
        if not self._step("login", self._log_in) or not self._step("leftovers", self._delete):
            return False
        work = {"network": self._network, "volume": self._volume, "server": self._server, "floating-ip": self._address}
        has_succeeded = all(self._step(name, each) for name, each in work.items())
        return self._step("delete", self._delete) and has_succeeded

    def _step(self, name: str, work: Callable[[], None]) -> bool:
        began, error = time.monotonic(), ""
        self._end = began + self._settings["timeout"]
        try:
            work()
        except Failed as failure:
            error = " ".join(str(failure).split())[:LONGEST_DETAIL]
        self.steps[name] = round(time.monotonic() - began, 1), error
        print(f"{name}: {self.steps[name][0]} s {error}", file=sys.stderr)
        return not error

    def _log_in(self) -> None:
        self._cloud.log_in(self._account["password"], self._account["username"], NAME)
        projects = self._cloud.ask("identity", "GET", "/v3/auth/projects")[1]["projects"]
        self._ids["project"] = next(each["id"] for each in projects if each["name"] == NAME)

    def _network(self) -> None:
        self._ids["outside"] = self._named("network", **{"router:external": "true"})["id"]
        network = self._create("network")
        subnet = self._create("subnet", network_id=network, ip_version=4, cidr=SUBNET)
        router = self._create("router", external_gateway_info={"network_id": self._ids["outside"]})
        self._ask("PUT", "router", f"/{router}/add_router_interface", {"subnet_id": subnet})
        self._create("port", network_id=network)

    def _volume(self) -> None:
        image = self._named("image", name=self._settings["image"])
        size = max(1, image["min_disk"], math.ceil((image["virtual_size"] or image["size"] or 0) / 2**30))
        self._await("volume", self._create("volume", size=size, imageRef=image["id"]), "available")

    def _server(self) -> None:
        disk = {"boot_index": 0, "source_type": "volume", "destination_type": "volume", "uuid": self._ids["volume"]}
        server = self._create(
            "server",
            flavorRef=self._named("flavor")["id"],
            networks=[{"port": self._ids["port"]}],
            block_device_mapping_v2=[disk],
            config_drive=True,
            metadata={"quorate:evacuate": "no"},
        )
        self._await("server", server, "active")

    def _address(self) -> None:
        wanted = {"floating_network_id": self._ids["outside"], "port_id": self._ids["port"], "description": NAME}
        created = self._ask("POST", "floatingip", "", {"floatingip": wanted})["floatingip"]
        self._await("floatingip", created["id"], "active")

    def _delete(self) -> None:
        for kind in ("floatingip", "server", "port", "router", "network", "volume"):
            key = "description" if kind == "floatingip" else "name"
            owner = {} if kind in PLACES else {"project_id": self._ids["project"]}
            requested, refusal = set[str](), ""
            while left := {each["id"] for each in self._list(kind, **owner) if each[key] == NAME}:
                if refusal or left <= requested:
                    self._pause(refusal or f"the {kind} isn't deleted")
                try:
                    for each in left - requested:
                        self._remove(kind, each)
                        requested.add(each)
                except Rejected as error:  # a volume is busy for a moment after its server
                    refusal = str(error)

    def _remove(self, kind: str, id_: str) -> None:
        if kind == "router":
            for port in self._list("port", device_id=id_, device_owner="network:router_interface"):
                self._ask("PUT", kind, f"/{id_}/remove_router_interface", {"port_id": port["id"]})
        self._ask("DELETE", kind, f"/{id_}")

    def _named(self, kind: str, **filters: str) -> Any:
        name = self._settings[kind]
        found = [each for each in self._list(kind, **filters) if each["name"] == name]
        if len(found) != 1:
            raise Failed(f"its project sees {len(found)} {kind}s called {name!r}. Correct `canary.{kind}`.")
        return found[0]

    def _create(self, kind: str, **wanted: object) -> str:
        self._ids[kind] = self._ask("POST", kind, "", {kind: {"name": NAME, **wanted}})[kind]["id"]
        return self._ids[kind]

    def _await(self, kind: str, id_: str, status: str) -> None:
        while (found := self._ask("GET", kind, f"/{id_}")[kind])["status"].lower() != status:
            if found["status"].lower() == "error":
                raise Failed(f"the {kind} is in the state error. {found.get('fault', {}).get('message', '')}")
            self._pause(f"the {kind} is still in the state {found['status']}")

    def _pause(self, why: str) -> None:
        if time.monotonic() > self._end:
            raise Failed(f"after {self._settings['timeout']} s, {why}")
        time.sleep(POLL)

    def _list(self, kind: str, **filters: str) -> Any:
        return self._ask("GET", kind, f"?{urllib.parse.urlencode(filters)}")[f"{kind}s"]

    def _ask(self, method: str, kind: str, rest: str, body: object = None) -> Any:
        if not has_address(self._settings["address"]):
            raise Moved
        service, root = PLACES.get(kind, NEUTRON)
        self._cloud.deadline = time.monotonic() + PATIENCE
        return self._cloud.ask(service, method, f"{root}/{kind}s{rest}", body)[1]


class Moved(Exception):
    """Another controller has the API address, and begins its own run."""


def main(path: str, account: str, result: str) -> None:
    """Runs until systemd ends it."""
    settings, due = json.loads(read(path)), time.monotonic() + RETRY  # `apply` creates the account later
    while True:
        if not has_address(settings["address"]):
            due = time.monotonic() + RETRY  # so that it doesn't compete with a failover
        elif time.monotonic() > due:
            run = Run(settings, dict(line.split(" = ", 1) for line in read(account).splitlines()[1:]))
            try:
                pause = settings["every"] if run.perform() else RETRY
            except Moved:
                continue
            conditions.write(result, run.steps)
            due = time.monotonic() + pause
        time.sleep(POLL)


if __name__ == "__main__":
    main(*sys.argv[1:])
