"""Compares Quorate with other ways to make MariaDB highly available: `python -m bench.failover FOLDER`, as root.

In each round every configuration is set up in a new lab and gets each fault once, or --repeat times. The results are
saved after each fault. The same command continues an interrupted run, and one with a higher --count adds rounds.
"""

from bench.failover import plot, table, trials
from bench.failover.configurations import CONFIGURATIONS
from bench.failover.faults import FAULTS, applies
from bench.failover.trials import Injection
from bench.shared import rounds

from quorate.cli.signals import end_like_ctrl_c


def main() -> None:
    """Reads the options."""
    parser = rounds.parser("bench.failover", __doc__, CONFIGURATIONS)
    parser.add_argument("--fault", action="append", choices=FAULTS, metavar="NAME", help="only this")
    parser.add_argument("--repeat", type=int, default=1, metavar="N", help="each fault so often in each round (1)")
    parser.add_argument("--short", action="store_true", help="measure the failover alone, without the node's return")
    given = parser.parse_args()
    folder = given.folder.resolve()
    complete = True
    if not given.report:
        if any(trial.short != given.short for trial in trials.load(folder)):
            parser.error(f"{folder} has results {'without' if given.short else 'of'} --short: use another folder")
        end_like_ctrl_c()
        configurations = [name for name in CONFIGURATIONS if name in (given.configuration or CONFIGURATIONS)]
        faults = [name for name in FAULTS if name in (given.fault or FAULTS)]
        complete = rounds.run(
            "bench.failover.visit",
            folder,
            given.count,
            configurations,
            [Injection(fault, number + 1, given.short).name for number in range(given.repeat) for fault in faults],
            keep=given.keep,
            applies=lambda name, each: applies(CONFIGURATIONS[name], Injection.named(each).fault),
        )
    if found := trials.load(folder):
        (folder / "outages.svg").write_bytes(plot.draw(found))
        print(f"The plot is in {folder / 'outages.svg'}.")
    rounds.end(folder, table.report(found) if found else "", complete=complete)


if __name__ == "__main__":
    main()
