"""Moves the load balancers' addresses without fencing, and ends the connections to a lost controller.

daemon   the program on each controller, and why an address has one owner
quorum   Corosync's membership and quorum
vacancy  the wait before a node takes such an address
"""
