"""`make test`: runs its phases, which are targets of the Makefile, and ends with their minutes."""

import contextlib
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import times

STAGES = (("images", "check"), ("impure",), ("heavy-labs",))
"""The phases of a stage run side by side. Those with daemons need the machine for themselves."""
LAST, IN_SPARE_TIME = "light-labs", ("pure", "nova")
"""The last labs mostly wait. Tests that only calculate get the processor time that they leave."""
MAKE = ("make", "--no-print-directory", "--old-file=setup")
YIELDING = ("sh", "-c", 'echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"', "sh")
"""`nice` alone has no effect on processes of other sessions, such as the lab's nodes. See sched(7)."""


def passes(phase):
    with times.measured("phase", phase):
        return not subprocess.call([*MAKE, phase])


def last_stage():
    """Whether each of its phases has passed."""
    command = [*YIELDING, *MAKE, "--jobs=2", "--keep-going", *IN_SPARE_TIME]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as spare:
        try:
            results = {LAST: passes(LAST)}
            with times.measured("phase", "the rest of " + (name := " and ".join(IN_SPARE_TIME))):
                return results | {name: not spare.wait()}
        finally:
            with contextlib.suppress(ProcessLookupError):  # Ctrl-C doesn't reach another session
                os.killpg(spare.pid, signal.SIGTERM)


def main(began):
    with times.reported(Path("build/times.tsv").absolute(), began), ThreadPoolExecutor(2) as pool:
        times.record("phase", "setup", time.time() - began)
        results = {}
        for stage in STAGES:  # all of them, so that one run shows every failure
            results |= zip(stage, pool.map(passes, stage), strict=True)
        results |= last_stage()
    failed = [phase for phase, has_passed in results.items() if not has_passed]
    return f"Failed: {', '.join(failed)}" if failed else 0


if __name__ == "__main__":
    sys.exit(main(float(sys.argv[1])))
