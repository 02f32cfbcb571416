"""The state of a running cluster, and the difference to "ready".

state        the state as data
reading      reads it from all nodes
readiness    the conditions that aren't met, and waiting for them
copies       volumes that wait for an operator's choice between two copies
galera_copies
             the copies of a Galera cluster that waits for such a choice
placement    the resources that don't run as designed
replicas     the volumes that lack redundancy
brokers      RabbitMQ's brokers that lack data, accept no clients, or form separate clusters
ovn          the state of OVN's servers and tunnels, before a change
parts        the conditions of stores, tunnels, uplinks and services
backups      scheduled backups that are missing, old or have failed
settling     waiting until the cluster is ready again after a fault or a change
effects      what clients notice of a planned change
journal      the merged journals of many hosts
protection   servers that survive their compute node
double_servers
             servers that run on two compute nodes
releases     the release of OpenStack on each controller, and an unfinished upgrade
environments the release and the Python packages of each host
reserves     file systems that fill up, and certificates that expire
scheduler    the reaction to a failure or a change, predicted by the cluster's own scheduler
survey       the configuration of any running cluster, for `quorate check --live`
"""

from quorate.live.readiness import faults, planned, unmet, wait_until_ready
from quorate.live.reading import active_on, interpret, read, requests
from quorate.live.scheduler import predict_recovery
from quorate.live.state import NodeState, Replica, ResourceState, State

__all__ = [
    "NodeState",
    "Replica",
    "ResourceState",
    "State",
    "active_on",
    "faults",
    "interpret",
    "planned",
    "predict_recovery",
    "read",
    "requests",
    "unmet",
    "wait_until_ready",
]
