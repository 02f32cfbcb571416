"""Looks for false alarms of a cluster under stress: `python -m bench.false_alarms FOLDER`, as root.

A configuration is examples/database.yaml or examples/galera.yaml with a value of `token`; `galera` has none. It gets
the stress once for each length of pauses.
The same command continues an interrupted run, and one with a higher --count adds rounds.
"""

from bench.false_alarms import trials
from bench.shared import rounds

from quorate.cli.signals import end_like_ctrl_c

CONFIGURATIONS = ("500ms", "750ms", "1s", "2s", "galera", "galera-1s", "galera-3s", "galera-5s")


def main() -> None:
    """Reads the options."""
    parser = rounds.parser("bench.false_alarms", __doc__, CONFIGURATIONS)
    parser.add_argument("--pause", action="append", type=int, metavar="MS", help="length of the nodes' pauses (200)")
    parser.add_argument("--minutes", type=int, default=60, metavar="N", help="of each stress (%(default)s)")
    given = parser.parse_args()
    folder = given.folder.resolve()
    complete = True
    if not given.report:
        end_like_ctrl_c()
        stresses = [trials.Stress(pause, given.minutes).name for pause in sorted(given.pause or [200])]
        names = given.configuration or CONFIGURATIONS
        complete = rounds.run("bench.false_alarms.visit", folder, given.count, names, stresses, keep=given.keep)
    found = trials.load(folder)
    rounds.end(folder, trials.report(found) if found else "", complete=complete)


if __name__ == "__main__":
    main()
