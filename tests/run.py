"""`make test`: runs its phases, which are targets of the Makefile, and ends with their minutes."""

import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests import times

STAGES = (("images", "check", "pure", "nova"), ("impure",), ("test-lab",))
"""The phases of a stage run two at a time. Those with servers need the machine for themselves."""


def passes(phase):
    with times.measured("phase", phase):
        return not subprocess.call(["make", "--no-print-directory", "--old-file=setup", phase])


def main(began):
    with times.reported(Path("build/times.tsv").absolute(), began), ThreadPoolExecutor(2) as pool:
        times.record("phase", "setup", time.time() - began)
        results = {}
        for stage in STAGES:  # all of them, so that one run shows every failure
            results |= zip(stage, pool.map(passes, stage), strict=True)
    failed = [phase for phase, has_passed in results.items() if not has_passed]
    return f"Failed: {', '.join(failed)}" if failed else 0


if __name__ == "__main__":
    sys.exit(main(float(sys.argv[1])))
