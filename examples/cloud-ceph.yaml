# The reference cloud: three controllers with Galera, two compute nodes, and all images and disks in Ceph.
# `make cloud` builds it in containers, with a small Ceph at the addresses of the monitors.
cluster: cloud
firewall: strict # only the cloud's hosts reach the brokers and the compute nodes
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [cmp1, cmp2]
# In the lab, the nodes share the processors of this machine, and a busy one may be silent for longer than a second.
token: 5s
networks:
  management: {cidr: 10.20.0.0/24, uses: [ssh, ring, api]}
  storage: {cidr: 10.22.0.0/24, uses: [ring, replication, storage]}
  overlay: {cidr: 10.23.0.0/24, uses: [tunnel]}
ceph:
  monitors: [10.22.0.201, 10.22.0.202, 10.22.0.203]
services:
  database: {replicated_by: galera}
  messaging:
  identity:
  image:
  placement:
  compute: {evacuate: true, evacuate_impaired: true} # Nova; servers leave a node that fails, or loses a link
  network: # Neutron with OVN
    provider_networks: # for routers and floating IPs; in the lab, this machine is 198.19.0.1 on the first one
      public: {nic: ext0, on: [cmp1, cmp2, ctl3]} # three gateways: the last of two wouldn't take over
  block-storage: {backup: ceph} # Cinder
  orchestration: # Heat
  dashboard:
offerings: # for all projects; `make cloud` adds the image `first`
  external_networks:
    internet:
      subnets:
        internet-v4: {cidr: 198.19.0.0/24}
        internet-v6: {cidr: "2001:db8::/64"}
  flavors:
    tiny: {vcpus: 1, ram: 128MiB, disk: 1GiB}
    small: {vcpus: 1, ram: 512MiB, disk: 4GiB}
  quotas: {instances: 20, volumes: 20, floating_ips: 20}
objectives:
  default: {downtime: 60s}
