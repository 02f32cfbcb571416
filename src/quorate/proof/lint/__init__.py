"""Rules that find mistakes in a cluster's configuration and on its hosts.

A rule is a small function over the evidence. Its docstring is its text in `quorate check` and in docs/findings.md.

rule          how a rule is defined and registered
run           runs all rules
reference     prints docs/findings.md
hosts         shared by rules that compare files on hosts
external      quorum devices and SBD's disks: parts outside the nodes that can fail
fence_devices  what each fence device can do, and where
fencer        whether and how a lost node is fenced, level by level
sbd_settings  SBD's settings file
agent_table   what common resource agents need
queries       how a resource is monitored, and where it may run
relations     what groups and constraints imply for two resources

fencing       fence devices, their targets, delays and time-outs
sbd           fencing by watchdog or shared disk
quorum        votes, `two_node` and quorum devices
corosync      links, encryption, time-outs and the node list
resources     monitors, failure handling, maintenance mode and agents
agents        the requirements in agent_table
roles         promotable clones and their promoted instances
constraints   locations, colocations and orders
timeouts      time-outs that must be longer than others
addresses     floating addresses
certificates  expiry dates
database      MariaDB and MySQL
drbd          replication
messaging     RabbitMQ
openstack     keys, connection strings and image stores
software      systemd units, versions, users and clocks
options       options that the cluster software must know
history       recorded failures, and what they block
"""
