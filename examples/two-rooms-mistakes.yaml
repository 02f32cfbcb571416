# The site of two-rooms.yaml with six classic mistakes, numbered below. `quorate check -f examples/two-rooms-mistakes.yaml`
# finds each, with the way in which it takes services down and what helps.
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
  racks:
    n1: {zone: north, pdus: {n1-a: feed-a, n1-b: feed-b}}
    s1: {zone: south, pdus: {s1-a: feed-a, s1-b: feed-a}} # 1. both PDUs of a rack on one feed
    w1: {zone: north, pdus: {w1-a: feed-a, w1-b: feed-b}} # 2. a majority of the nodes in one room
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
  public:     {cidr: 203.0.113.0/24, uses: [api], vip: 203.0.113.10, gateway: [edge-1]} # 3. one way out

nodes: # nearly every link is a bond over two cards and two switches
  ctl1:
    rack: n1
    power: [n1-a] # 4. one power supply, and the BMC's is the same
    links:
      management: {address: 10.20.0.11, nic: [ens1f0, ens2f0], via: [sw-n1, sw-s1]}
      storage:    {address: 10.22.0.11, nic: [ens1f1, ens2f1], via: [sw-n1, sw-s1]}
      public:     {address: 203.0.113.11, nic: [ens1f2, ens2f2], via: [sw-n1, sw-s1]}
    bmc: {ipmi: 10.29.0.11, via: [oob-n], power: [n1-a]}
  ctl2:
    rack: s1
    power: [s1-a, s1-b]
    links:
      management: {address: 10.20.0.12, nic: [ens1f0, ens2f0], via: [sw-n1, sw-s1]}
      storage:    {address: 10.22.0.12, nic: [ens1f1, ens2f1], via: [sw-n1, sw-s1]}
      public:     {address: 203.0.113.12, nic: ens1f2, via: [sw-s1]} # 5. two of three on one switch: when it dies
    bmc: {ipmi: 10.29.0.12, via: [oob-s], power: [s1-a, s1-b]}
  ctl3:
    rack: w1
    power: [w1-a, w1-b]
    links:
      management: {address: 10.20.0.13, nic: [ens1f0, ens2f0], via: [sw-n1]} # 6. the node and its BMC behind one switch
      storage:    {address: 10.22.0.13, nic: [ens1f1, ens2f1], via: [sw-n1]}
      public:     {address: 203.0.113.13, nic: [ens1f2, ens2f2], via: [sw-s1]} # 5. nobody hears anybody, and nothing moves
    bmc: {ipmi: 10.29.0.13, via: [sw-n1], power: [w1-a, w1-b]}

firewall: strict

services:
  database: {on: [ctl1, ctl2], size: 50GiB, vip: 10.20.0.20, backup: {to: /srv/backup}}
  messaging:
  identity:
  image: {on: [ctl2, ctl3], size: 500GiB} # 6. so a volume waits for its fencing

waivers: # a fire takes a node together with its BMC: whether it is off, then only a person can say
  - finding: fencing-together
    where: [north, n1, south, s1, w1]
    because: "the operator on duty confirms a burnt room (runbook 7, rehearsed each quarter)"
    until: 2027-06-30
