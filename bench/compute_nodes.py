"""The cost of monitoring 30 and 300 compute nodes: `unshare --net python -m bench.compute_nodes`, as root.

It compares Quorate's monitor with the work of Pacemaker's scheduler, if the compute nodes were its remote nodes.
"""

import statistics
import subprocess
import tempfile
import time
import tracemalloc
from collections.abc import Callable
from pathlib import Path

from lxml import etree

from quorate.design import cib
from quorate.node.evacuation.nova import Record
from quorate.node.evacuation.room import MEMORY, Room
from quorate.node.shared.pings import Pings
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


def room(count: int) -> float:
    """The processor seconds to place the servers of each node on the others, with 30 on each."""
    servers: dict[str, list[Record]] = {
        str(n): [{"id": f"{n}.{m}", "metadata": {}, "tenant_id": "", "flavor": {}} for m in range(30)]
        for n in range(count)
    }
    needs = {each["id"]: {MEMORY: 4096, "VCPU": 2} for own in servers.values() for each in own}
    free = {name: {MEMORY: 65536 + int(name) * 7919 % 4096, "VCPU": 64} for name in servers}
    cloud, began = Room(free, dict.fromkeys(servers, ""), needs, {}), time.process_time()
    assert not any(cloud.left_over({name}, own) for name, own in servers.items())
    return time.process_time() - began


def cost(work: Callable[[int], float], count: int) -> str:
    """The median time, and the most memory that it allocates."""
    seconds = statistics.median(work(count) for _ in range(TRIALS))
    tracemalloc.start()
    work(count)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    return f"{1000 * seconds:.1f} ms, {peak / 1e6:.2f} MB"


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
        done = subprocess.run(
            ["busybox", "time", "-f", "%M", *simulate, "--node-fail=ctl1", "--run"], check=True, capture_output=True
        )
        seconds.append(time.monotonic() - began)
    return f"{statistics.median(seconds):.2f} s, {int(done.stderr.split()[-1]) / 1000:.0f} MB"


if __name__ == "__main__":
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for nodes in (0, 30, 300):
        with tempfile.TemporaryDirectory() as folder:
            transition = scheduler(nodes, Path(folder, "c"))
        print(
            f"{nodes} nodes: pings {cost(pings, nodes)}; room {cost(room, nodes)}; scheduler {transition}", flush=True
        )
