"""Compares the set-up of a cluster by Quorate with that by other tools: `python -m bench.deploy FOLDER`, as root.

In each round every tool gets a new lab, sets the cluster up, and runs again without changes. The results are saved
after each lab. The same command continues an interrupted run, and one with a higher --count adds rounds.
"""

from bench.deploy import table, trials
from bench.deploy.configurations import CONFIGURATIONS
from bench.shared import rounds

from quorate.cli.signals import end_like_ctrl_c


def main() -> None:
    """Reads the options."""
    given = rounds.parser("bench.deploy", __doc__, CONFIGURATIONS).parse_args()
    folder = given.folder.resolve()
    complete = True
    if not given.report:
        end_like_ctrl_c()
        configurations = [name for name in CONFIGURATIONS if name in (given.configuration or CONFIGURATIONS)]
        complete = rounds.run(
            "bench.deploy.visit", folder, given.count, configurations, [trials.SET_UP], keep=given.keep
        )
    found = trials.load(folder)
    rounds.end(folder, table.report(found) if found else "", complete=complete)


if __name__ == "__main__":
    main()
