"""Steps for the cluster, and for the services that it runs.

cluster    Corosync, Pacemaker and the CIB
corosync_key  a new key for the running Corosync
agents     new resource agents for running resources, without a stop
fence_devices  tests new and changed BMCs and outlets
fencer     makes Pacemaker's fencer read devices that it has overlooked
staging    services that enter the cluster's configuration after their first migration
managed    units that Pacemaker runs, and whether they have read their files
restarts   their restarts
bans       one restart of instances of clones, in step with HAProxy
together   the restarts of an upgrade to another release
balancing  HAProxy's connections to API servers that still run without TLS
"""
