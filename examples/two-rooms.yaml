# Two rooms and three racks, done well: nothing but the loss of a whole room needs a person.
# `quorate check -f examples/two-rooms.yaml` finds nothing; two-rooms-mistakes.yaml is the same site with six classic mistakes.
cluster: atlas

objectives:
  default: {downtime: 30s, lost_writes: 0, per_year: 2h}

facility:
  feeds:
    feed-a: {ups: ups-a}
    feed-b: {ups: ups-b}
  zones: # what one fire takes; each room has one cooling unit more than it needs
    north: {cooling: [crac-1, crac-2]}
    south: {cooling: [crac-3, crac-4]}
    stairwell: # a fire wall away from both: the third vote needs little room, and no cooling
  racks:
    n1: {zone: north, pdus: {n1-a: feed-a, n1-b: feed-b}}
    s1: {zone: south, pdus: {s1-a: feed-a, s1-b: feed-b}}
    w1: {zone: stairwell, pdus: {w1-a: feed-a, w1-b: feed-b}}
  switches:
    sw-n1: {rack: n1, power: [n1-a, n1-b]}
    sw-s1: {rack: s1, power: [s1-a, s1-b]}
    oob-n: {rack: n1, power: [n1-a, n1-b]} # for the BMCs alone
    oob-s: {rack: s1, power: [s1-a, s1-b]}
  routers:
    edge-1: {rack: n1, power: [n1-a, n1-b], uplinks: [carrier-x]}
    edge-2: {rack: s1, power: [s1-a, s1-b], uplinks: [carrier-y]}

networks:
  management: {cidr: 10.20.0.0/24, uses: [ssh, ring]}
  storage:    {cidr: 10.22.0.0/24, uses: [ring, replication]}
  public:     {cidr: 203.0.113.0/24, uses: [api], vip: 203.0.113.10, gateway: [edge-1, edge-2]}

nodes: # every link is a bond over two cards and two switches
  ctl1:
    rack: n1
    power: [n1-a, n1-b]
    links:
      management: {address: 10.20.0.11, nic: [ens1f0, ens2f0], via: [sw-n1, sw-s1]}
      storage:    {address: 10.22.0.11, nic: [ens1f1, ens2f1], via: [sw-n1, sw-s1]}
      public:     {address: 203.0.113.11, nic: [ens1f2, ens2f2], via: [sw-n1, sw-s1]}
    bmc: {ipmi: 10.29.0.11, via: [oob-n], power: [n1-a, n1-b]}
  ctl2:
    rack: s1
    power: [s1-a, s1-b]
    links:
      management: {address: 10.20.0.12, nic: [ens1f0, ens2f0], via: [sw-n1, sw-s1]}
      storage:    {address: 10.22.0.12, nic: [ens1f1, ens2f1], via: [sw-n1, sw-s1]}
      public:     {address: 203.0.113.12, nic: [ens1f2, ens2f2], via: [sw-n1, sw-s1]}
    bmc: {ipmi: 10.29.0.12, via: [oob-s], power: [s1-a, s1-b]}
  ctl3:
    rack: w1
    power: [w1-a, w1-b]
    links:
      management: {address: 10.20.0.13, nic: [ens1f0, ens2f0], via: [sw-n1, sw-s1]}
      storage:    {address: 10.22.0.13, nic: [ens1f1, ens2f1], via: [sw-n1, sw-s1]}
      public:     {address: 203.0.113.13, nic: [ens1f2, ens2f2], via: [sw-n1, sw-s1]}
    bmc: {ipmi: 10.29.0.13, via: [oob-s], power: [w1-a, w1-b]}

firewall: strict

services:
  database: {on: [ctl1, ctl2], size: 50GiB, vip: 10.20.0.20, backup: {to: /srv/backup}}
  messaging:
  identity:
  image: {on: [ctl1, ctl2], size: 500GiB}

waivers: # a fire takes a node together with its BMC: whether it is off, then only a person can say
  - finding: fencing-together
    where: [north, n1, south, s1]
    because: "the operator on duty confirms a burnt room (runbook 7, rehearsed each quarter)"
    until: 2027-06-30
