"""Drills: a real fault while clients use every service, and a verdict from measurements.

spec         the definition of a drill: fault, target, site, options
faults       how each fault is injected and healed, and its targets
tools        commands on the nodes that faults need
work         work on the database that a fault interrupts
clients      the load, and the outage that clients see
probes       one probe for each kind of service
server       the first server of a cloud, whose users a drill measures
audit        evidence from the nodes, the BMCs and the cluster
prediction   the expected result, saved before the fault
judgement    measurements beside the objectives: lost writes, replicas, addresses, the verdict
run          one drill from its preparation to its verdict
sequences    series of drills: every fault, random faults, repeated ones
report       the report for programs, people and CI servers
"""
