"""Builds the images for the labs of `make test` side by side. One build alone leaves a processor idle."""

import contextlib
import os
import re
import tempfile
from pathlib import Path

from quorate.lab import Nodes, guest
from quorate.lab.command import in_parallel
from quorate.lab.software import build_software
from quorate.site import Site
from quorate.site.lab_spec import spec_of
from tests import times

from .conftest import CLUSTER_FILE, GALERA, REFERENCE
from .test_small_site import TWIN


class Timed:
    """Records the time of each image of a lab."""

    def __init__(self, lab):
        self.lab = lab

    @contextlib.contextmanager
    def phase(self, _title):
        yield self.say

    def say(self, line):
        if found := re.fullmatch(r"image of (\w+).*: (.*) s", line):
            times.record("image", f"{self.lab}: {found[1]}", float(found[2]))


def build(text: str, **options) -> None:
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "lab.yaml"
        file.write_text(text)
        spec = spec_of(Site.open(file), **options)
        build_software(spec, Timed(spec.name))


def for_containers() -> None:
    """The other controllers begin with the image of the first lab."""
    for text in (GALERA, TWIN, REFERENCE):
        build(text, nodes=Nodes.CONTAINERS)


def with_kernels() -> None:
    with times.measured("image", "guest"):
        guest.build()
    build(CLUSTER_FILE.read_text(), bare=True)


if __name__ == "__main__" and os.geteuid() == 0:
    in_parallel([for_containers, with_kernels])
