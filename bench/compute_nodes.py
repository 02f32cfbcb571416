"""The cost of monitoring 30 and 300 compute nodes: `unshare --net python -m bench.compute_nodes`, as root.

It compares a round of pings with the work of Pacemaker's scheduler, if the compute nodes were its remote nodes.
"""

import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from lxml import etree

from quorate.design import cib
from quorate.node.evacuation.pings import Pings
from quorate.site import Site

TRIALS, LIMIT = 5, 30
CLOUD = Path(__file__).parents[1] / "examples/cloud-ceph.yaml"


def pings(count: int) -> float:
    """The processor seconds of a round, with two addresses for each node."""
    monitor = Pings({str(n): [f"127.{link}.{n // 200}.{n % 200}" for link in (1, 2)] for n in range(count)})
    began = time.process_time()
    monitor.round(0.2)
    assert all(map(monitor.answers, monitor.missed))
    return time.process_time() - began


def with_remote_nodes(count: int) -> bytes:
    """The CIB of the reference cloud. Its own resources aren't even probed on the remote nodes."""
    root = cib.initial(Site.open(CLOUD).design)
    resources, constraints = next(root.iter("resources")), next(root.iter("constraints"))
    for name in [str(each.get("id")) for each in resources]:
        constraints.append(
            etree.XML(
                f'<rsc_location id="l-{name}" rsc="{name}" resource-discovery="never">'
                f'<rule id="r-{name}" score="-INFINITY">'
                f'<expression id="e-{name}" attribute="#kind" operation="eq" value="remote"/></rule></rsc_location>'
            )
        )
    for n in range(count):
        resources.append(etree.XML(f'<primitive id="cmp{n}" class="ocf" provider="pacemaker" type="remote"/>'))
        resources.append(etree.XML(f'<primitive id="fence-cmp{n}" class="stonith" type="fence_ipmilan"/>'))
    return etree.tostring(root)


def scheduler(count: int, file: Path) -> str:
    """The median seconds for the transition after the loss of a controller."""
    file.write_bytes(with_remote_nodes(count))
    simulate = ("crm_simulate", "--quiet", f"--xml-file={file}")
    start = ("--quorum=true", *(f"--node-up=ctl{n}" for n in (1, 2, 3)), "--simulate", f"--save-output={file}")
    try:
        subprocess.run([*simulate, *start], check=True, capture_output=True, timeout=LIMIT)
    except subprocess.TimeoutExpired:
        return f"over {LIMIT} s for the start of the cluster"
    seconds = []
    for _ in range(TRIALS):
        began = time.monotonic()
        subprocess.run([*simulate, "--node-fail=ctl1", "--run"], check=True, capture_output=True)
        seconds.append(time.monotonic() - began)
    return f"{statistics.median(seconds):.2f} s"


if __name__ == "__main__":
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for nodes in (0, 30, 300):
        with tempfile.TemporaryDirectory() as folder:
            ping, transition = (
                statistics.median(pings(nodes) for _ in range(TRIALS)),
                scheduler(nodes, Path(folder, "c")),
            )
        print(f"{nodes} nodes: pings {1000 * ping:.1f} ms, scheduler {transition}", flush=True)
