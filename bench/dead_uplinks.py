"""The outage of a floating IP when its gateway loses its uplink: `python bench/dead_uplinks.py FILE ADDRESS`, as root.

It needs the lab of `make cloud`, with one router. It prints the longest gap between pings in each trial.
"""

import re
import subprocess
import sys
import time
from itertools import pairwise
from pathlib import Path

from quorate.site import Site

TRIALS = 5
BEFORE = 5
"""Seconds in which the last gateway counts as repaired."""


def active_gateway(site: Site) -> str:
    """By the southbound database."""

    def ask(*words: str) -> str:
        command = site.lab.ssh_argv(next(iter(site.cluster.nodes)), ("ovn-sbctl", "--no-leader-only", "--bare", *words))
        return subprocess.check_output(site.lab.namespace.argv(*command), text=True).strip()

    (row,) = ask("--columns=chassis", "find", "Port_Binding", "type=chassisredirect").split()
    return ask("--columns=hostname", "list", "Chassis", row)


def outage(site: Site, gateway: str, address: str, *, carrier: bool) -> float:
    """One trial."""
    network = next(iter(site.cluster.provider_interfaces(gateway)))
    command = site.lab.namespace.argv("ping", "-D", "-n", "-i0.1", f"-w{BEFORE + (11 if carrier else 5)}", address)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as ping:
        time.sleep(BEFORE)
        site.lab.connect(gateway, network, False, carrier=carrier)
        try:
            answers = [*map(float, re.findall(r"\[([\d.]+)\] \d+ bytes", ping.communicate()[0])), time.time()]
        finally:
            site.lab.connect(gateway, network, True)
    return max(later - earlier for earlier, later in pairwise(answers))


if __name__ == "__main__":
    opened = Site.open(Path(sys.argv[1]))
    print("fault\tgateway\tseconds")
    for fault in ["carrier-loss"] * TRIALS + ["link-cut"] * TRIALS:
        host = active_gateway(opened)
        print(f"{fault}\t{host}\t{outage(opened, host, sys.argv[2], carrier=fault == 'link-cut'):.2f}", flush=True)
