"""A plugin of pytest that records each lab test: its pass, its time, and its journals after a failure."""

import os
import re
import shutil
import subprocess
import time
from datetime import UTC, datetime

import pytest

from quorate.lab import Lab
from tests import times

from . import ledger

JOURNALS, FAILURES = ledger.ROOT / "build/journals", ledger.ROOT / "build/failures.tsv"
DEADLINE = "QUORATE_TEST_DEADLINE"
"""The variable with the time after which no test begins."""


def keep_journals(site):
    """Copies the console and the journal of each machine to a folder with the name of the running test."""
    lab, test = Lab(site.state / "lab"), os.environ.get("PYTEST_CURRENT_TEST", "interrupted")
    folder = JOURNALS / re.sub(r"\W+", "-", test.removeprefix("tests/lab/")).strip("-")[:200]
    for machine in lab.machines() if lab.exists() else ():
        folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        if machine.console.exists():
            shutil.copy(machine.console, folder / f"{machine.name}.console")
        command = lab.ssh_argv(machine.name, ("journalctl", "--since=-1h", "--output=short-iso-precise"))
        with (folder / f"{machine.name}.log").open("w") as log:
            is_off = subprocess.call(lab.namespace.argv("timeout", "60", *command), stdout=log)
        if is_off and (files := machine.folder / "changes/var/log/journal").exists():
            shutil.copytree(files, folder / machine.name, dirs_exist_ok=True)  # for `journalctl --directory`
    return folder


class Recording:
    def __init__(self, after_failure):
        self.commit, self.after_failure, self.setup = ledger.commit(), after_failure, 0

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        with times.measured("fixture", fixturedef.argname):
            return (yield)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self):
        if time.time() > float(os.environ.get(DEADLINE, "inf")):
            pytest.skip("the budget is used up")

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item):
        report = yield
        if not item.get_closest_marker("lab"):
            return report
        test, now = item.nodeid.removeprefix("tests/lab/"), f"{datetime.now(UTC):%Y-%m-%dT%H:%MZ}"
        if report.when == "setup":
            self.setup = round(report.duration)
        result = {test: ledger.Pass(self.commit, now, round(report.duration), self.setup)}
        if report.when == "call":
            times.record("test", test, report.duration)
        if report.failed:
            FAILURES.parent.mkdir(exist_ok=True)
            ledger.write(ledger.read(FAILURES) | result, FAILURES)
            report.sections += [("journals", str(folder)) for folder in self.after_failure(item)]
        elif report.passed and report.when == "call":
            ledger.add(result)
        return report
