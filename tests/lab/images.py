"""Builds the images for the labs of `make test` side by side. One build alone leaves a processor idle."""

import os
import tempfile
from functools import partial
from pathlib import Path

from quorate.cli.lab_spec import spec_of
from quorate.lab import Nodes, guest
from quorate.lab.command import in_parallel
from quorate.lab.software import build_software
from quorate.progress import Silent
from quorate.site import Site

from .conftest import CLUSTER_FILE, EXAMPLES, REFERENCE
from .test_small_site import TWIN


def build(text: str, **options) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "lab.yaml"
        file.write_text(text)
        build_software(spec_of(Site.open(file), **options), Silent())


def build_small_ones() -> None:
    """One after the other, so that the largest image gets its share of the processors."""
    build(CLUSTER_FILE.read_text(), bare=True)
    build((EXAMPLES / "galera.yaml").read_text(), nodes=Nodes.CONTAINERS)
    build(TWIN, nodes=Nodes.CONTAINERS)
    guest.build()


if __name__ == "__main__" and os.geteuid() == 0:
    in_parallel([partial(build, REFERENCE, nodes=Nodes.CONTAINERS), build_small_ones])
