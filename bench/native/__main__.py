"""How much of a failover is the lab's slowness? `python -m bench.native FOLDER`, as root.

The same programs run in a node, and in a chroot of the same image on this machine's own kernel.
"""

import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path

from bench.shared import labs, rounds

from quorate.cli.progress import progress
from quorate.cli.signals import end_like_ctrl_c
from quorate.errors import QuorateError
from quorate.lab import image, kernel
from quorate.site import Site
from quorate.site.lab_spec import spec_of

CHROOT = """
mount --options loop,ro,noload "$1" "$2"
mount --types proc proc "$2/proc"
mount --bind /dev "$2/dev"
for folder in dev/shm run tmp; do mount --types tmpfs tmpfs "$2/$folder"; done
exec chroot "$2" python3 -
"""


def measure(*python: str) -> dict[str, float]:
    """The seconds of each step. `python` is a command that reads a program from its input."""
    steps = Path(__file__).with_name("steps.py").read_text()
    done = subprocess.run(python, input=steps, capture_output=True, text=True)
    if done.returncode:
        raise QuorateError(f"the measurement failed: {done.stderr.strip()}", where=python[0])
    return dict(json.loads(done.stdout))


def compare(folder: Path) -> str:
    """The table. Raises QuorateError."""
    site = Site.open(labs.cluster_file(folder, "native", "database.yaml"))
    spec = spec_of(site)
    with labs.running(site, spec, folder / "failures", progress(), keep=False):
        in_lab = measure(*site.lab.ssh_argv("ctl1", ("python3", "-")))
    root = image.build(kernel.find(print), spec.packages, spec.offline)
    with tempfile.TemporaryDirectory() as empty:
        here = measure("unshare", "--mount", "sh", "-ec", CHROOT, "sh", str(root), empty)
    rows = (
        f"| {name} | {1000 * lab:.0f} | {1000 * here[name]:.1f} | {lab / here[name]:.1f} |\n"
        for name, lab in in_lab.items()
    )
    return "| step | ms in the lab | ms without its kernel | ratio |\n| --- | --- | --- | --- |\n" + "".join(rows)


def main() -> None:
    """Reads the options."""
    parser = argparse.ArgumentParser(prog="python -m bench.native", description=__doc__)
    parser.add_argument("folder", type=Path, metavar="FOLDER", help="for the report and the lab")
    folder = parser.parse_args().folder.resolve()
    end_like_ctrl_c()
    try:
        rounds.end(folder, compare(folder), complete=True)
    except QuorateError as error:
        sys.exit(rounds.explained(error))
    except KeyboardInterrupt:
        sys.exit(rounds.INTERRUPTED)


if __name__ == "__main__":
    main()
