"""`quorate apply`: makes the hosts and the cluster match the design.

This is the engine; the changes are in `quorate.steps`. One inspection of each host collects the facts for all steps. A
run without differences costs one connection and one round trip per host, and a short one before it for `sizes`.

No record of earlier runs exists. Steps depend only on the current state of the hosts, so each run continues where the
last one was interrupted.

apply          runs the steps that are due, phase by phase
plan           the steps of a design, and those that are due
changed_lines  the lines that the steps would change in files, without secrets
consequences   the effects of the steps on clients
sizes          the size of the controllers, for the number of API processes
obstacles      checks the hosts for problems that an operator must solve first
requirements   all such problems of all hosts, in one report
compute_nodes  the compute nodes, after the controllers
failed_starts  resources that couldn't start, as the cause of a failed step
summary        one line of progress for the short steps of a host
"""

from quorate.converge.apply import Converging, HostsFailed, Outcome, Plan, StepFailed
from quorate.converge.compute_nodes import ComputeNodes
from quorate.converge.plan import steps
from quorate.steps.obstacle import Obstacle, Obstructed
from quorate.steps.step import Phase, Planned, Step

__all__ = [
    "ComputeNodes",
    "Converging",
    "HostsFailed",
    "Obstacle",
    "Obstructed",
    "Outcome",
    "Phase",
    "Plan",
    "Planned",
    "Step",
    "StepFailed",
    "steps",
]
