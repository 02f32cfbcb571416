# The control plane of lab.yaml with Galera: its APIs wait only a moment when the database's active node fails.
cluster: lab
firewall: strict # only the cloud's hosts reach the brokers
nodes: [ctl1, ctl2, ctl3]
services:
  database: {replicated_by: galera}
  messaging:
  identity:
  image:
objectives:
  identity: {downtime: 60s}
  image: {downtime: 60s}
