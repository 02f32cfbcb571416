# The core of an OpenStack control plane, with Placement and the dashboard.
cluster: openstack
firewall: strict # only hosts on the brokers' network reach them
nodes: [ctl1, ctl2, ctl3]
services:
  database:
  messaging:
  identity:
  image:
  placement:
  dashboard:
objectives:
  # As in lab.yaml.
  identity: {downtime: 60s}
  image: {downtime: 60s}
  placement: {downtime: 60s}
  dashboard: {downtime: 60s}
