# The cluster of lab.yaml with every default spelled out. docs/cluster-file.md explains each key.
cluster: lab
firewall: strict # only hosts on the brokers' network reach them

objectives:
  default: {downtime: 30s, lost_writes: 0}
  identity: {downtime: 60s}
  image: {downtime: 60s}

networks:
  management: {cidr: 10.20.0.0/24, uses: [ssh, ring, api], vip: 10.20.0.21, link: ethernet}
  storage:    {cidr: 10.22.0.0/24, uses: [ring, replication], link: ethernet}

token: 1s
disk_timeout: 8s

nodes:
  ctl1:
    links:
      management: {address: 10.20.0.11}
      storage:    {address: 10.22.0.11}
    bmc: {ipmi: 10.29.0.11, user: admin, timeout: 20s, wait: 2s}
    data: /dev/disk/by-partlabel/quorate-data
  ctl2:
    links:
      management: {address: 10.20.0.12}
      storage:    {address: 10.22.0.12}
    bmc: {ipmi: 10.29.0.12, user: admin, timeout: 20s, wait: 2s}
    data: /dev/disk/by-partlabel/quorate-data
  ctl3: # holds no data: it is the third vote
    links:
      management: {address: 10.20.0.13}
      storage:    {address: 10.22.0.13}
    bmc: {ipmi: 10.29.0.13, user: admin, timeout: 20s, wait: 2s}
    data: /dev/disk/by-partlabel/quorate-data

services:
  database:
    engine: mariadb
    replicated_by: drbd
    on: [ctl1, ctl2]
    size: 1GiB
    vip: 10.20.0.20
    port: 3306
  messaging:
    engine: rabbitmq
    replicated_by: quorum
    on: [ctl1, ctl2, ctl3]
    port: 5671
  identity:
    engine: keystone
    on: [ctl1, ctl2, ctl3]
  image:
    engine: glance
    on: [ctl1, ctl2]
    store: drbd
    size: 1GiB
