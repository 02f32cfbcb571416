"""The labs of a comparison: one at a time, because two would compete for the processors."""

import asyncio
import contextlib
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from quorate.drill.run import diagnostics
from quorate.errors import QuorateError
from quorate.lab import Lab, LabSpec
from quorate.progress import Progress
from quorate.site import Site

EXAMPLES = Path(__file__).parents[2] / "examples"


def cluster_file(folder: Path, name: str, example: str) -> Path:
    """The cluster file of a configuration's lab: a copy of the example."""
    file = folder / "labs" / f"{name}.yaml"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes((EXAMPLES / example).read_bytes())
    return file


@contextlib.contextmanager
def running(site: Site, spec: LabSpec, failures: Path, shown: Progress, *, keep: bool) -> Iterator[None]:
    """Starts the lab, moves this process into its network, and removes the lab at the end.

    After an error, the journals of all nodes are saved in the folder `failures`, and with `keep` the lab stays.

    Raises QuorateError.
    """
    failed = False
    try:
        site.make_secrets()
        site.lab.up(spec, shown)
        site.enter()
        began = time.time()
        try:
            yield
        except QuorateError:
            asyncio.run(_diagnose(site, failures, began))
            raise
    except Exception:
        failed = True
        raise
    finally:
        if not (keep and failed):
            site.lab.down()


def remove_all(folder: Path) -> None:
    """Removes labs that an earlier run has left. Raises LabError."""
    for state in (folder / "labs").glob("*.quorate"):
        Lab(state / "lab").down()


async def _diagnose(site: Site, folder: Path, since: float) -> None:
    """Saves the journals of all nodes."""
    async with site.hosts() as hosts:
        for line in await diagnostics.collect(hosts, site.design, folder, since):
            print(line, file=sys.stderr)
    print(f"The journals are in {folder}", file=sys.stderr)
