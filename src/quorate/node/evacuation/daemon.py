#!/usr/bin/python3 -IS
"""Monitors the compute nodes, and recovers the servers of a dead one: `evacuation SETTINGS PASSWORD-FILE REPORT`.

All controllers ping the nodes. Only the one with the API address acts, and writes the report for `quorate status`.
"""

import contextlib
import json
import os
import sys
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from quorate.node.evacuation import power
from quorate.node.evacuation.nova import Nova, Record
from quorate.node.evacuation.recovery import Recovery
from quorate.node.evacuation.stages import OVERDUE
from quorate.node.evacuation.survey import survey
from quorate.node.health import conditions
from quorate.node.shared.addresses import has_address
from quorate.node.shared.errors import Failed
from quorate.node.shared.pings import Pings
from quorate.node.shared.threads import for_ever

BUSY, TICK, MOVING, UNHEALTHY, IDLE = 0.1, 0.5, 2, 5, 30
"""Seconds between two rounds."""
SURVEY_PAUSE, SURVEY_FACTOR = 60, 10
"""The pause after a survey: at least these seconds, and this multiple of its duration."""
RECOUNT = ".recount"
"""A file with this suffix beside the report ends that pause. It is removed when the report has no older survey."""


class Daemon:
    """Its threads."""

    def __init__(self, settings: Record, password: str, report: str) -> None:
        self._settings, self._password, self._report = settings, password, report
        self.pings = Pings(settings["addresses"])
        self._pool = ThreadPoolExecutor(1 + len(settings["devices"]))
        self._survey: dict[str, Any] | None = None
        self._surveyed = 0.0
        self._changed = threading.Event()
        self._is_busy = False

    def recover(self) -> None:
        """Acts while this controller is the active one."""
        recovery = Recovery(self._settings, Nova(self._settings, self._password), self.pings, self._switch)
        problems: list[str] = []
        is_waiting = False
        after, due, impaired = self._settings["after"], 0.0, set[tuple[str, bool]]()
        while has_address(self._settings["address"]):
            is_suspect = any(0 <= each - after <= OVERDUE for each in self.pings.missed.values())
            known, impaired = impaired, recovery.impaired.update(conditions.read())
            has_news = impaired - known or any(each.done() for each in recovery.awaited)
            if time.monotonic() > due or (is_suspect and not is_waiting) or has_news:
                before, usable = problems, recovery.usable
                try:
                    problems = recovery.round()
                except Failed as error:
                    problems = [f"No server can be evacuated: {error}"]
                sys.stderr.writelines(f"{each}\n" for each in problems if each not in before)
                is_waiting = recovery.is_moving or bool(recovery.awaited)
                self._is_busy = recovery.is_busy or is_waiting
                pause = MOVING if is_waiting else UNHEALTHY if problems or impaired else IDLE
                due = time.monotonic() + (0 if recovery.is_busy else pause)
                if bool(before) != bool(problems) or usable != recovery.usable:
                    self._drop_survey()
            if is_asked := os.path.exists(self._report + RECOUNT):
                self._drop_survey()
            age = int(time.monotonic() - self._surveyed)
            conditions.write(self._report, {"problems": problems, "servers": self._survey, "age": age})
            if is_asked:
                os.unlink(self._report + RECOUNT)
            time.sleep(BUSY if recovery.is_busy or recovery.awaited else TICK)
        self._survey = None
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self._report)
        time.sleep(TICK)

    def survey(self) -> None:
        """Makes one survey, and pauses."""
        time.sleep(UNHEALTHY)
        if has_address(self._settings["address"]) and not self._is_busy:
            self._changed.clear()
            began = time.monotonic()
            try:
                found = survey(self._settings, Nova(self._settings, self._password), self.pings, self._test)
            except Failed as error:
                self._survey = None
                print(f"The protected servers can't be counted: {error}", file=sys.stderr)
            else:
                self._survey, self._surveyed = None if self._changed.is_set() else found, began
                self._changed.wait(max(SURVEY_PAUSE, SURVEY_FACTOR * (time.monotonic() - began)))

    def _drop_survey(self) -> None:
        self._survey = None
        self._changed.set()

    def _switch(self, name: str, action: str) -> Future[str]:
        if devices := self._settings["devices"][name]:
            return self._pool.submit(power.switch, devices, action)
        return self._pool.submit(power.switch_controller, name, action)

    def _test(self, name: str) -> str:
        return next(filter(None, (power.call(each, "status") for each in self._settings["devices"][name])), "")


def main(settings: str, password: str, report: str) -> None:
    """Runs until systemd ends it."""
    with open(settings, encoding="utf-8") as file, open(password, encoding="utf-8") as secret:
        daemon = Daemon(json.load(file), secret.read(), report)
    for work in (daemon.pings.round, daemon.survey):
        threading.Thread(target=for_ever, args=(work,)).start()
    for_ever(daemon.recover)


if __name__ == "__main__":
    main(*sys.argv[1:])
