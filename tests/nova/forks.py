"""Trials in copies of this process. Each begins with the cloud as it is, so it needs no set-up."""

import contextlib
import os
import shutil
import sys
import traceback
from pathlib import Path


class Trials:
    notes = ()
    """For the report of a failure."""

    def __init__(self, test):
        self._test, self._pipe, self.count, self.failures = test, None, 0, []

    @property
    def is_child(self):
        return self._pipe is not None

    def fork(self, name):
        """True in the copy. The original waits for its end."""
        (reading, writing), disks = os.pipe(), self._test.root
        saved = shutil.copytree(disks, f"{disks}.saved")
        if not (child := os.fork()):
            self._pipe, self._name = writing, name
            os.getpid = os.getppid  # oslo.db would reconnect, to empty databases
            return True
        os.close(writing)
        with os.fdopen(reading) as answer:
            self.failures += filter(None, [answer.read()])
        assert os.waitpid(child, 0)[1] == 0, name
        shutil.rmtree(disks)
        Path(saved).rename(disks)
        self.count += 1
        return False

    @contextlib.contextmanager
    def ending(self):
        """A copy ends with this block, and reports its exception."""
        try:
            yield
        except BaseException as error:
            if not self.is_child:
                raise
            log = self._test.stdlog.logger.output if os.environ.get("LOG") else ""
            where = "" if isinstance(error, AssertionError) else traceback.format_exc()
            os.write(self._pipe, f"{self._name}: {error}\n{', '.join(self.notes)}\n{where}{log}".encode())
        if self.is_child:
            sys.stdout.flush()
            os._exit(0)

    def assert_passed(self):
        assert not self.failures, f"{len(self.failures)} of {self.count} trials have failed:\n{''.join(self.failures)}"
