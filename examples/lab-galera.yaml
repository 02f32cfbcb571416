# The control plane of lab.yaml with Galera: its APIs wait only a moment when the database's active node fails.
cluster: lab
firewall: strict # only hosts on the brokers' network reach them
nodes: [ctl1, ctl2, ctl3]
services:
  database: {replicated_by: galera}
  messaging:
  identity:
  image:
objectives:
  identity: {downtime: 60s}
  image: {downtime: 60s}
