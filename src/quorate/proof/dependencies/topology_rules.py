"""The texts of the topology findings, also printed in docs/findings.md. `topology` detects the weaknesses."""

from quorate.cluster.findings import Severity
from quorate.proof.lint.rule import Rule

SUBJECT = "topology"


def _rule(code: str, severity: Severity, demand: str, why: str, fix: str) -> tuple[str, Rule]:
    return code, Rule(code, severity, SUBJECT, demand, why, fix)


RULES: dict[str, Rule] = dict(
    (
        _rule(
            "quorum-together",
            Severity.ERROR,
            "The cluster keeps quorum when any single part of the facility fails.",
            "The remaining nodes have no majority. They stop all services, because they can't know whether the other "
            "nodes are still running.",
            "Spread the nodes. Give the third vote its own fire zone, power feed and switch.",
        ),
        _rule(
            "replicas-together",
            Severity.ERROR,
            "No single part of the facility takes down all hosts of a service.",
            "All replicas or instances fail at once, so a failover is impossible.",
            "Move one host so that it doesn't depend on this part, or give it a redundant alternative to the part.",
        ),
        _rule(
            "fencing-together",
            Severity.ERROR,
            "No single part of the facility takes down a node together with its BMC or the path to the BMC.",
            "The other nodes can't confirm that the node is off, so they don't start its services. These stay down, "
            "although other nodes are healthy, until an operator confirms that the node is off.",
            "Give the BMC a power source and a switch that don't fail together with the node. For the loss of a whole "
            "room or site, plan to confirm by hand that the node is off (`stonith_admin --confirm NODE`), and waive "
            "this finding with that reason.",
        ),
        _rule(
            "no-fencing",
            Severity.ERROR,
            "Every node that can run a service has a fence device.",
            "If the node is lost, the other nodes can't confirm that it is off, so they don't start its services.",
            "Give the node a BMC.",
        ),
        _rule(
            "link-unwatched",
            Severity.ERROR,
            "Pacemaker detects when a node loses the network on which it provides a service.",
            "The node stays a cluster member over another ring. Pacemaker doesn't monitor this link, or can't tell "
            "which node's link is down: that takes two other nodes that reach each other on this network. The service "
            "stays on the node, and clients can't reach it until an operator intervenes.",
            "Make the link a bond over two interfaces and two switches. To let Pacemaker monitor the links, connect at "
            "least three nodes to the network, no two of them through the same single switch.",
        ),
        _rule(
            "single-part",
            Severity.ERROR,
            "No single part of the facility takes down a service.",
            "The service is down until this part is repaired, because the part has no redundancy.",
            "Add a second part of this kind, or connect its dependents to an alternative as well.",
        ),
        _rule(
            "rings-together",
            Severity.WARNING,
            "A node's Corosync rings use different interfaces, network adapters and switches.",
            "If this part fails, the node loses all rings and is fenced. The second ring should prevent exactly that.",
            "Route the rings through different interfaces, adapters and switches, or make their links bonds.",
        ),
        _rule(
            "downtime-promise",
            Severity.ERROR,
            "The expected downtime per year is within the service's objective.",
            "The estimate adds up the failure rates and repair times of the parts, and the failovers. It exceeds the "
            "objective. Many of these figures are defaults: set `mtbf` and `mttr` where you have better ones.",
            "Apply the fixes that save the most downtime for their cost, or raise the objective.",
        ),
    )
)
"""By code."""
