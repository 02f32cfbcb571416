# A site with three controllers and 30 compute nodes in two rooms, beside a Ceph cluster.
# `quorate lab up --as examples/site.yaml` starts its twin, with one compute node of each group.
cluster: atlas
firewall: strict # only the cloud's hosts reach the brokers and the compute nodes
region: eu-north
ssh_user: deploy # with sudo
token: 5s # for the twin, whose nodes share the processors of one machine

networks:
  management:
    cidr: 10.20.0.0/24
    subnets: [10.20.1.0/24] # the second room, behind a router
    uses: [ssh, ring, api]
    vip: 10.20.0.250
    fqdn: internal.example.org
  public: {cidr: 192.0.2.0/28, uses: [api], vip: 192.0.2.10, fqdn: cloud.example.org}
  storage: {cidr: 10.22.0.0/24, subnets: [10.22.1.0/24], uses: [ring, replication, storage], mtu: 9000}
  overlay: {cidr: 10.23.0.0/24, subnets: [10.23.1.0/24], uses: [tunnel, migration], mtu: 9000}

nodes:
  ctl[1-3].example.org:
    links:
      management: {address: "10.20.0.[11-13]", nic: eno1}
      public: {address: "192.0.2.[1-3]", nic: eno2}
      storage: {address: "10.22.0.[11-13]", nic: [ens1f0, ens2f0]}
    bmc: {redfish: "bmc-ctl[1-3].example.org", ca: bmcs}

compute-groups:
  general:
    availability_zone: north
    cpu_model: Cascadelake-Server-noTSX
    reserved_memory: 16GiB
    links:
      management: {nic: eno1}
    settings:
      nova.conf: {DEFAULT: {cpu_allocation_ratio: 8}}
  large:
    availability_zone: south
    cpu_model: EPYC-Milan
    reserved_memory: 32GiB
    links:
      management: {nic: enp65s0f0}
    settings:
      nova.conf:
        DEFAULT: {cpu_allocation_ratio: 4}
        compute: {cpu_shared_set: 8-127}

compute-nodes:
  cmp[01-24].example.org:
    group: general
    links:
      management: {address: "10.20.0.[101-124]"}
      storage: {address: "10.22.0.[101-124]"}
      overlay: {address: "10.23.0.[101-124]"}
  cmp[25-30].example.org:
    group: large
    links:
      management: {address: "10.20.1.[125-130]"}
      storage: {address: "10.22.1.[125-130]"}
      overlay: {address: "10.23.1.[125-130]"}

ceph:
  monitors: [10.22.0.201, 10.22.0.202, 10.22.0.203]

services:
  database:
    replicated_by: galera
    backup: {to: "ssh://backup@10.30.0.5/srv/atlas", every: 6h, keep: 30d}
  messaging:
  identity:
    settings:
      keystone.conf: {token: {expiration: 28800}}
  image:
    settings:
      glance-api.conf: {DEFAULT: {user_storage_quota: 2TB}} # for each project
  placement:
  compute:
    settings:
      nova.conf: {oslo_messaging_notifications: {driver: log}}
  network:
    resolvers: [192.0.2.53, 192.0.2.54]
    provider_networks:
      physnet1:
        nic: eno2
        nics:
          cmp[25-30].example.org: enp65s0f1
  block-storage: {backup: ceph}
  orchestration:
  key-manager:
  dashboard:

offerings:
  external_networks:
    internet:
      vlan: 120
      subnets:
        internet-v4: {cidr: 203.0.113.0/24, pools: [203.0.113.50-203.0.113.250]}
        internet-v6: {cidr: "2001:db8:0:120::/64"}
  flavors:
    small: {vcpus: 1, ram: 2GiB, disk: 20GiB}
    medium: {vcpus: 4, ram: 8GiB, disk: 40GiB}
    large: {vcpus: 16, ram: 64GiB, disk: 80GiB, properties: {"hw:numa_nodes": 2}}
  images:
    debian-13.1: # write your own URL and checksum
      url: https://images.example.org/debian-13.1-genericcloud-amd64.qcow2
      checksum: sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
      min_disk: 3GiB
      properties: {os_distro: debian, hw_firmware_type: uefi}
  quotas: {instances: 40, cores: 160, ram: 512GiB, volumes: 80, gigabytes: 4000, floating_ips: 10}

objectives:
  default: {downtime: 60s}
