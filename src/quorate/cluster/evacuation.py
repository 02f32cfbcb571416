"""The defaults and checks of `evacuate`."""

from collections.abc import Iterator
from datetime import timedelta

from quorate.cluster.findings import Problem
from quorate.cluster.model import Cluster, Evacuation
from quorate.cluster.schema import WrittenCompute
from quorate.cluster.worked import Worked

PATH = ("services", "compute")
AFTER = timedelta(seconds=10)


def work_out_evacuation(worked: Worked, written: WrittenCompute, nodes: int) -> Evacuation | None:
    """The settings for so many compute nodes."""
    if not worked.given(PATH, written, "evacuate").get("evacuate"):
        return None
    after = worked.choose((*PATH, "evacuate_after"), written.evacuate_after, AFTER, "longer than a bond's failover")
    third = max(1, nodes // 3)
    most = worked.choose((*PATH, "evacuate_at_most"), written.evacuate_at_most, third, "a third of the compute nodes")
    return Evacuation(after=after, at_most=most)


def problems(cluster: Cluster) -> Iterator[Problem]:
    """The compute nodes that can't be fenced."""
    for name, node in cluster.compute_nodes.items():
        if cluster.evacuation and not node.bmc:
            yield Problem(
                "no-bmc",
                ("compute-nodes", name, "bmc"),
                f"`evacuate` needs the BMC of {name}",
                "Its servers may start elsewhere only when it is confirmed off.",
                f"Write `{name}: {{bmc: {{ipmi: ADDRESS}}}}` under `compute-nodes`.",
                whole=True,
            )
