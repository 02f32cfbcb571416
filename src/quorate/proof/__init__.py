"""What is wrong with a cluster, and what every failure would do to it, without touching it.

Pure, but for `scheduler.simulation`, which runs `crm_simulate` on a document.

evidence              one model of a cluster: from a design, from files, or from a running cluster
lint                  rules over that model
dependencies          the dependency graph of a cluster file, and which few parts take a service down
scheduler             what Pacemaker's own scheduler would do after each failure
services              what counts as one service in a cluster that others built
servers               the outage of servers with their compute node, and the limits of `evacuate`
budget                how long a takeover takes, part by part, against the objective
unmanaged             failures of compute nodes, gateways and programs that Pacemaker doesn't manage
prediction_findings   what predictions and time budget mean, as findings
site_findings         a network that the nodes share with clients; backups that are missing or in the wrong place
check                 all of it for one cluster
findings              every kind of finding; as a program it prints docs/findings.md
"""
