"""Rounds over all configurations. In each round, every configuration gets a new lab, and is measured in it.

A visit is one lab with its measurements. It runs in a process of its own, because a process can't leave a lab's network
(`quorate.lab`):

    python -m MODULE FOLDER ROUND CONFIGURATION MEASUREMENT...

It saves a result after each measurement, and may end before the last one. The rest gets a new lab. The same command
continues an interrupted run, and one with a higher count adds rounds.
"""

import argparse
import contextlib
import subprocess
import sys
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NoReturn, Protocol

from bench.shared import labs, results

from quorate.cli.signals import end_like_ctrl_c
from quorate.errors import LabError, QuorateError

INTERRUPTED = 130
KEEP = "--keep"


class Visit(Protocol):
    """Sets a configuration up in a new lab and measures it."""

    def __call__(
        self, folder: Path, round_: int, name: str, measurements: Sequence[str], /, *, keep: bool = False
    ) -> None:
        """Saves the results. With `keep` the lab stays after an error. Raises QuorateError."""
        ...


def parser(program: str, description: str | None, configurations: Iterable[str]) -> argparse.ArgumentParser:
    """The options that all comparisons have."""
    made = argparse.ArgumentParser(
        prog=f"python -m {program}", description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    made.add_argument("folder", type=Path, metavar="FOLDER", help="for results, the report and the labs")
    made.add_argument("--count", type=int, default=1, metavar="N", help="rounds (%(default)s)")
    made.add_argument(
        "--configuration", action="append", choices=tuple(configurations), metavar="NAME", help="only this"
    )
    made.add_argument(KEEP, action="store_true", help="end at the first error, and leave its lab running")
    made.add_argument("--report", action="store_true", help="only write the report of the saved results")
    return made


def run(
    module: str,
    folder: Path,
    count: int,
    configurations: Sequence[str],
    measurements: Sequence[str],
    *,
    keep: bool,
    applies: Callable[[str, str], bool] = lambda _name, _measurement: True,
) -> bool:
    """Measures what has no result yet. Returns whether everything has one. Ends this process if there can be no lab.

    A configuration that fails without a new result is left out from then on, so that the others still get theirs.
    `applies` tells whether a configuration has a measurement at all.
    """
    try:
        labs.remove_all(folder)
    except LabError as error:
        sys.exit(f"{error}. {error.todo}")
    failed: set[str] = set()
    for round_ in range(1, count + 1):
        for name in configurations:
            own = [each for each in measurements if applies(name, each)]
            while name not in failed and (left := results.left(folder, round_, name, own)):
                status = _visit(module, [str(folder), str(round_), name, *left, *([KEEP] if keep else [])])
                if status == INTERRUPTED:
                    return False
                if status and keep:
                    print(f"The lab still runs: quorate lab ssh --file {folder / 'labs' / name}.yaml ctl1")
                    return False
                if len(results.left(folder, round_, name, own)) == len(left):
                    print(f"{name} is left out from now on.", file=sys.stderr)
                    failed.add(name)
    return not failed


def end(folder: Path, report: str, *, complete: bool) -> NoReturn:
    """Prints and saves a report, which is empty without results, and ends the process."""
    if report:
        (folder / "report.md").write_text(report)
    print(f"\n{report}\nSaved in {folder / 'report.md'}." if report else "There are no results yet.")
    sys.exit(not complete)


def explained(error: QuorateError) -> str:
    """An error, its meaning, and what to do."""
    return "\n".join(part for part in (str(error), error.means, error.todo) if part)


def _visit(module: str, words: Sequence[str]) -> int:
    """Runs a visit and returns its exit status. Ctrl-C reaches it once, and it removes its lab before it ends.

    After Ctrl-C it returns `INTERRUPTED`, also if the visit had no signal handler yet and has another status.
    """
    argv = [sys.executable, "-m", module, *words]
    with subprocess.Popen(argv, cwd=Path(__file__).parents[2], start_new_session=True) as process:
        with contextlib.suppress(KeyboardInterrupt):
            return process.wait()
        while process.returncode is None:
            with contextlib.suppress(KeyboardInterrupt):
                process.terminate()
                process.wait()
    return INTERRUPTED


def main(visit: Visit) -> None:
    """The process of a visit, with the arguments from `run`."""
    end_like_ctrl_c()
    folder, round_, name, *measurements = [word for word in sys.argv[1:] if word != KEEP]
    try:
        visit(Path(folder), int(round_), name, measurements, keep=KEEP in sys.argv)
    except QuorateError as error:
        sys.exit(explained(error))
    except KeyboardInterrupt:
        sys.exit(INTERRUPTED)
