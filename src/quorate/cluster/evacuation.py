"""The defaults and checks of `evacuate`."""

from collections.abc import Iterator
from datetime import timedelta

from quorate.cluster.filling.worked import Worked
from quorate.cluster.findings import Problem
from quorate.cluster.keys.schema import WrittenCompute, WrittenObjective
from quorate.cluster.model import Cluster, Evacuation, Objective

PATH = ("services", "compute")
OPTIONS = ("evacuate_after", "evacuate_at_most", "evacuate_impaired")
AFTER = timedelta(seconds=10)
SERVERS = "servers"
"""Their key in `objectives`."""
RESTART = timedelta(seconds=110)
"""Their default objective, beyond `evacuate_after`."""


def work_out_evacuation(worked: Worked, written: WrittenCompute, nodes: int) -> Evacuation | None:
    """The settings for so many compute nodes."""
    if not worked.given(PATH, written, "evacuate").get("evacuate"):
        for key in worked.given(PATH, written, *OPTIONS) if written.evacuate is None else ():
            what, todo = f"`{key}` has no effect without `evacuate`", "Add `evacuate: true`, or `false`."
            worked.problems.append(Problem("bad-setting", (*PATH, key), what, todo=todo, at_key=True))
        return None
    after = worked.choose((*PATH, "evacuate_after"), written.evacuate_after, AFTER, "longer than a bond's failover")
    third = max(1, nodes // 3)
    most = worked.choose((*PATH, "evacuate_at_most"), written.evacuate_at_most, third, "a third of the compute nodes")
    why = "it can fence a node that still answers"
    impaired = worked.choose((*PATH, "evacuate_impaired"), written.evacuate_impaired, False, why)
    return Evacuation(after=after, at_most=most, impaired=impaired)


def objective(worked: Worked, written: WrittenObjective, evacuation: Evacuation) -> Objective:
    """That of servers whose node fails. `default` doesn't apply: no server boots as fast as a service fails over."""
    path, usual = ("objectives", SERVERS), evacuation.after + RESTART
    if written.per_year:
        what = "the downtime of servers per year isn't estimated"
        worked.problems.append(
            Problem("impossible-objective", (*path, "per_year"), what, todo="Remove this key.", at_key=True)
        )
    return Objective(
        downtime=worked.choose((*path, "downtime"), written.downtime, usual, "for detection, fencing and a boot"),
        lost_writes=worked.choose((*path, "lost_writes"), written.lost_writes, 0, "the same for every service"),
    )


def racks(cluster: Cluster) -> dict[str, list[str]]:
    """The compute nodes of each."""
    found: dict[str, list[str]] = {}
    for name, node in cluster.compute_nodes.items():
        if node.rack:
            found.setdefault(node.rack, []).append(name)
    return found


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
