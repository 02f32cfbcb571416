#!/usr/bin/python3 -I
"""The health monitor of a host: `health SETTINGS KEY-FILE`. The settings are those of `quorate.design.health`.

On a controller it also collects the reports of all hosts, writes their conditions to a file, and reacts to them.
It runs with Debian's Python packages, for the clients of Ceph and S3.
"""

import json
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import Any

from quorate.node.health import ceph, conditions, model, ovn, retreat, routers, stores, system
from quorate.node.health.checks import Check, Report, values
from quorate.node.health.conditions import Condition
from quorate.node.health.exchange import Exchange
from quorate.node.health.paths import Provider, Reports, Settings
from quorate.node.health.uplinks import Uplink
from quorate.node.inspection.files import read
from quorate.node.shared.errors import Failed
from quorate.node.shared.threads import for_ever

TICKS = 5
"""Looks at the carriers in each second."""
SURVEYS = 10
"""Seconds between two of the larger queries."""


class Monitor:
    """Its threads. Only `round` uses the sockets."""

    def __init__(self, settings: Settings, key: str) -> None:
        self._settings, self._exchange = settings, Exchange(settings, key, self._report)
        self._checks = dict(_checks(settings))
        self._uplinks = {name: Uplink(nic, partial(self._routers, name)) for name, nic in settings["uplinks"].items()}
        self._carriers: object = None
        self._servers = 0
        self._reports: Reports = {}
        self._conditions: list[Condition] = []
        self._since: dict[object, float] = {}
        self._errors: list[str] = []
        self._urgent = threading.Event()

    def threads(self) -> list[Callable[[], None]]:
        """The work to repeat."""
        tests = [each.round for each in self._checks.values()] + [each.round for each in self._uplinks.values()]
        return [*tests, *((self._retreat, self._move_routers) if "hosts" in self._settings else ())]

    def round(self) -> None:
        """One second."""
        self._servers = system.servers()
        self._exchange.ask(next((each["routers"] for each in values(self._reports, "segments").values()), None))
        for _ in range(TICKS):
            self._exchange.listen(1 / TICKS)
            before, self._carriers = self._carriers, [each.has_carrier for each in self._uplinks.values()]
            if before != self._carriers:
                self._exchange.announce()
            earlier, self._reports = self._reports, self._exchange.reports
            if _unplugged(self._reports) - _unplugged(earlier):
                self._urgent.set()
        if "hosts" in self._settings:
            self._judge()

    def read_keys(self, path: str) -> None:
        """Follows a rotation. It needs its own thread, because the disk may hang."""
        time.sleep(1)
        self._exchange.use(read(path))

    def _report(self) -> Report:
        return {
            "checks": {name: each.result() for name, each in self._checks.items()},
            "uplinks": {name: each.result() for name, each in self._uplinks.items()},
            "links": self._exchange.links,
            "servers": self._servers,
            "standby": os.path.exists(retreat.ROOT),
        }

    def _routers(self, network: str) -> list[str]:
        return self._exchange.routers.get(network, [])

    def _judge(self) -> None:
        now, since, found = time.monotonic(), {}, []
        for each in model.conditions(self._settings, self._reports, self._exchange.seen):
            key: object = each.kind, each.name, each.host, each.is_fault, each.is_local
            since[key] = self._since.get(key, now)
            found.append(replace(each, seconds=int(now - since[key])))
            if key not in self._since and (each.is_fault or self._since):
                print(f"{each.kind} {each.name} {each.host}: {each.state}. {each.text}", file=sys.stderr)
        is_new = since.keys() != self._since.keys()
        self._since, self._conditions = since, found
        conditions.write(conditions.FILE, [vars(each) for each in found])
        if is_new:
            self._urgent.set()

    def _retreat(self) -> None:
        known, self._errors = self._errors, retreat.follow(self._settings, self._conditions)
        sys.stderr.writelines(f"{each}\n" for each in self._errors if each not in known)
        time.sleep(2)

    def _move_routers(self) -> None:
        """It repeats while a fault lasts, because Neutron may give the gateway new routers."""
        self._urgent.wait(2)
        self._urgent.clear()
        reports, found = self._reports, self._conditions
        cut_off = {each.host for each in found if each.kind == "tunnels" and each.is_local}
        is_due = cut_off or _unplugged(reports) or any(each.kind == "uplink" and each.is_fault for each in found)
        if not is_due or values(reports, "OVN_Northbound").get(self._settings["name"], {}).get("Role") != "leader":
            return
        names = {each["chassis"]: name for name, each in self._settings["hosts"].items()}
        providers = {network: Provider(network, reports) for network in self._settings["gateways"]}

        def can_forward(chassis: str, segment: routers.Segment) -> bool | None:
            if chassis not in names or segment.network not in providers:
                return None
            host = names[chassis]
            return host not in cut_off and providers[segment.network].can_forward(host, segment.upstream)

        try:
            routers.demote(can_forward)
        except (OSError, Failed) as error:
            print(f"routers can't be moved: {error}", file=sys.stderr)


def _unplugged(reports: Reports) -> set[tuple[str, str]]:
    uplinks = ((host, *pair) for host, report in reports.items() for pair in report["uplinks"].items())
    return {(host, network) for host, network, each in uplinks if not each["carrier"]}


def _checks(settings: Settings) -> Iterator[tuple[str, Check]]:
    yield "root", Check(system.Root(settings["folders"]).test, limit=20)
    for use, store in settings["stores"].items():
        yield f"store {use}", Check(stores.test(store))
    if own := settings.get("ceph"):
        yield "ceph", Check(partial(ceph.Client(own).survey, own["pools"]), SURVEYS, SURVEYS)
    if settings["is_chassis"]:
        yield "tunnels", Check(ovn.tunnels, 1.5, SURVEYS)
        yield "chassis", Check(ovn.is_connected)
    if settings["units"]:
        yield "units", Check(partial(system.running, settings["units"]))
    for name, arguments in settings.get("own_databases", {}).items():
        yield name, Check(partial(ovn.server, name, *arguments))
    if settings.get("own_databases") and settings["gateways"]:
        yield "segments", Check(routers.survey, SURVEYS, SURVEYS)
    if settings.get("backends"):
        yield "backends", Check(system.backends, 1)
    if "object-store" in settings.get("backends", ()):
        yield "gateways", Check(system.gateways, 1)
    if settings.get("canary_overdue"):
        yield "canary", Check(partial(_last_run, settings["canary"]))


def _last_run(path: str) -> dict[str, Any] | None:
    text = read(path)
    return {"steps": json.loads(text), "age": int(time.time() - os.path.getmtime(path))} if text else None


def main(settings: str, key: str) -> None:
    """Runs until systemd ends it."""
    monitor = Monitor(json.loads(read(settings)), read(key))
    for work in (*monitor.threads(), partial(monitor.read_keys, key)):
        threading.Thread(target=for_ever, args=(work,)).start()
    for_ever(monitor.round)


if __name__ == "__main__":
    main(*sys.argv[1:])
