"""The health monitor: each host tests its own paths, and the controllers compare the results.

daemon      the program on each host
checks      a test that repeats in its own thread, with a time limit
marks       the files that tell other programs about a retreat
exchange    how the reports reach the controllers

The tests:

system      the root file system, and HAProxy's backends
stores      a read from each store
ceph        the same for Ceph, with its health, free space and pools
nfs         the same for an NFS export, without a mount
uplinks     the carrier and the upstream routers of provider networks
ovn         tunnels, and the connections of OVN's programs
ovsdb       the client for the sockets of Open vSwitch and OVN
canary      a program of its own that starts a server as an ordinary member

The model, for `status`, the page, the exporter and the evacuation:

conditions  the state of one part
model       all conditions, from the reports
paths       those of links, stores, tunnels and uplinks
members     those of the services of Nova and Cinder, and of the brokers

The reactions:

routers     moves routers away from a gateway with a dead uplink
retreat     a controller gives up the work that it can't do
"""
