"""What the health monitor costs a controller of a large site: `python -m bench.health_monitor COMPUTE-NODES`.

The controller's real program asks simulated hosts on loopback, each on three networks. They send the reports of a
healthy reference cloud. It prints the share of one processor that the controller's part takes.
"""

import multiprocessing
import resource
import statistics
import sys
import tempfile
import time
from typing import Any

from tests.ports import NETWORK, free_port
from tests.unit.node.health import reports

from quorate.node.health import conditions
from quorate.node.health.daemon import Monitor
from quorate.node.health.exchange import Exchange, key_of

TRIALS, ROUNDS, KEY = 5, 5, "key"


def settings(count: int) -> dict[str, Any]:
    """Those of ctl1, with so many compute nodes."""
    own = reports.SETTINGS["ctl1"]
    hosts = {
        name: {
            "chassis": name,
            "addresses": {
                network: f"{NETWORK}.{8 * place + number // 250}.{1 + number % 250}"
                for place, network in enumerate(own["addresses"])
            },
        }
        for number, name in enumerate(["ctl1", *(f"cmp{each}" for each in range(count))])
    }
    addresses = hosts["ctl1"]["addresses"]
    return own | {"hosts": hosts, "port": free_port(), "addresses": addresses, "controllers": [*addresses.values()]}


def answer(own: dict[str, Any]) -> None:
    """All compute nodes, in one process."""
    report, shared = reports.healthy()["cmp1"], {key: own[key] for key in ("port", "controllers")}
    nodes = [
        Exchange(shared | host | {"name": name}, key_of(name, KEY), lambda: report)
        for name, host in own["hosts"].items()
        if name != own["name"]
    ]
    while True:
        for each in nodes:
            each.listen(0.001)


def share(monitor: Monitor) -> float:
    """One trial."""
    began, used = time.monotonic(), time.process_time()
    for _ in range(ROUNDS):
        monitor.round()
    return (time.process_time() - used) / (time.monotonic() - began)


if __name__ == "__main__":
    chosen = settings(int(sys.argv[1]))
    multiprocessing.Process(target=answer, args=(chosen,), daemon=True).start()
    with tempfile.NamedTemporaryFile("r") as file:
        conditions.FILE, controller = file.name, Monitor(chosen, KEY)
        median = statistics.median([share(controller) for _ in range(1 + TRIALS)][1:])
        heard = sum(each.kind == "monitor" and not each.is_fault for each in conditions.read(file.name) or ())
    print(f"{heard} hosts: {median:.1%} of a processor, {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10} MiB")
