# A whole cloud: servers on two compute nodes, with networks and volumes. `quorate demo` creates the first server.
cluster: cloud
firewall: strict # only the cloud's hosts reach the brokers and the compute nodes
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [cmp1, cmp2]
# In the lab, the nodes share the processors of this machine, and a busy one may be silent for longer than a second.
token: 5s
services:
  database:
  messaging:
  identity:
  image:
  placement:
  compute: # Nova
    processes: 4 # half the default, for the 4 GB of a lab node
  network: # Neutron with OVN
    processes: 4
    provider_networks: # for routers and floating IPs; in the lab, this machine is 198.19.0.1 on the first one
      public: {nic: ext0, on: [cmp1, cmp2, ctl3]} # three gateways: the last of two wouldn't take over
  block-storage: {store: drbd, size: 4GiB} # Cinder, with volumes on two nodes
  dashboard:
objectives:
  default: {downtime: 60s}
