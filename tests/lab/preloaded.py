"""Runs `quorate` and `openstack` in a fork of a process that has imported them.

Their imports take longer than most of their commands, and tests poll with them hundreds of times.
"""

import multiprocessing
import os
import subprocess
import sys
import tempfile
from importlib import import_module
from pathlib import Path

from quorate.cli.main import MODULES
from quorate.site import Site, clouds

PROGRAMS = {"quorate": "quorate.cli.main", "openstack": "openstackclient.shell"}
COMMANDS = ("status", "lab", "logs")
"""Those of Quorate. All others start as they do for users."""
CLIENT = ("openstack.connection", "openstackclient.compute.v2.server", "openstackclient.volume.v3.volume")
FORKS = multiprocessing.get_context("forkserver")
OWN = (f"quorate.cli.{MODULES[each]}" for each in COMMANDS)
FORKS.set_forkserver_preload(["pytest", *PROGRAMS.values(), *CLIENT, *OWN])


def run(argv, timeout, in_lab_of=None):
    """Like `subprocess.run`. With a cluster file, like `quorate lab run`."""
    with tempfile.TemporaryDirectory() as folder:
        outputs = [Path(folder, name) for name in ("stdout", "stderr")]
        child = FORKS.Process(target=_main, args=([*map(str, argv)], dict(os.environ), outputs, in_lab_of))
        child.start()
        try:
            child.join(timeout)
            if child.exitcode is None:
                raise subprocess.TimeoutExpired(argv, timeout)
        finally:
            child.kill()
        return subprocess.CompletedProcess(argv, child.exitcode, *(each.read_text() for each in outputs))


def _main(argv, environment, outputs, in_lab_of):
    for number, file in enumerate(outputs, 1):
        os.dup2(os.open(file, os.O_WRONLY | os.O_CREAT), number)
    os.environ.clear()
    os.environ.update(environment)
    if in_lab_of:
        site = Site.open(in_lab_of)
        site.lab.enter()
        site.lab.resolve_names()
        os.environ.update(clouds.environment(site))
    sys.argv = argv
    sys.exit(import_module(PROGRAMS[Path(argv[0]).name]).main())
