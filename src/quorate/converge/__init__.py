"""`quorate apply`: makes the hosts and the cluster match the design.

Each change is a step: a class that names the facts it needs, compares them with the design, and makes the change. One
inspection of each host collects the facts for all steps. A run without differences costs one connection and one round
trip per host, and a short one before it for `sizes`.

No record of earlier runs exists. Steps depend only on the current state of the hosts, so each run continues where the
last one was interrupted.

apply         runs the steps that are due, phase by phase
plan          the steps of a design, and those that are due
step          the interface of a step, and the phases
obstacle      a problem that an operator must solve first
sizes         the size of the controllers, for the number of API processes
obstacles     checks the hosts for such problems before anything is changed

users         owners of replicated data, with the same numbers on all hosts of a volume
packages      Debian packages, installed without starting services
summary       one line of progress for the short steps of a host
failed_starts resources that couldn't start, as the cause of a failed step
stores        refuses a switch to or from Ceph that would leave data behind
ceph_access   the keys and pools of Ceph, verified before a service gets them
programs      the package with Quorate's own programs
files         configuration files and secrets
keys          key repositories of Identity
rotation      the rotation of these keys
interfaces    the hosts' interfaces to provider networks
units         systemd units: enabled, started, restarted
devices       whether a block device is safe to use
volumes       LVM and DRBD metadata of a replicated volume
replication   the first content of a replicated volume, and changes of DRBD's configuration
recovery      an operator's choice between two copies of a volume
moving        a replica that moves to another host
to_galera     the database, from a volume into a Galera cluster
cluster       Corosync, Pacemaker and the CIB
agents        new resource agents for running resources, without a stop
databases     databases, their accounts, and settings of the running server
encryption    TLS between the services and their database
migrations    tables of the installed release, and Nova's cells
staging       services that enter the cluster's configuration after their first migration
identity      Identity's first content, service accounts and the catalogue
first         the first server of a new cluster of servers: RabbitMQ's, and those of OVN's databases
brokers       the password of the brokers' account, and unused streams
managed       units that Pacemaker runs, and whether they have read their files
restarts      their restarts
restored_accounts
              restarts of API servers whose accounts a restore has replaced
balancing     HAProxy's connections to API servers that still run without TLS
leftovers     files and accounts of services that left the cluster file
departed      nodes that left it
departed_compute_nodes
              compute nodes that left it
volume_stores whether Cinder's stores are reachable, and its drivers work
hypervisors   whether a host can be a compute node of this cloud
compute_nodes the compute nodes, after the controllers
aside         data that is no longer in use, until `quorate clean` deletes it

marks         unfinished work on a host that the next run must complete
locks         keeps commands of an interrupted run and of this one apart
"""

from quorate.converge.apply import Converging, HostsFailed, Outcome, Plan, StepFailed
from quorate.converge.compute_nodes import ComputeNodes
from quorate.converge.obstacle import Obstacle, Obstructed
from quorate.converge.plan import steps
from quorate.converge.step import Phase, Planned, Step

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
