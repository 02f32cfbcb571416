# A whole cloud on three machines, beside a Ceph cluster. Each is a controller, a compute node and a gateway.
# `quorate demo --file examples/three-machines.yaml` builds it in containers.
cluster: three
firewall: strict # only the cloud's hosts reach the brokers and the compute nodes
nodes: [node1, node2, node3]
compute-nodes: [node1, node2, node3]
token: 5s # for the lab, whose nodes share the processors of one machine
ceph:
  monitors: [10.20.0.201, 10.20.0.202, 10.20.0.203]
services:
  database: {replicated_by: galera}
  messaging:
  identity:
  image:
  placement:
  compute: {evacuate: true, evacuate_impaired: true}
  network:
    provider_networks:
      public: {nic: ext0}
  block-storage:
  load-balancer: # Octavia
objectives:
  default: {downtime: 60s}
  servers: {downtime: 300s} # for the lab, which emulates them
