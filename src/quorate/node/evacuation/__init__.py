"""Fences a dead compute node, and starts its servers on others.

daemon    the program on each controller
recovery  the steps for a silent node, and why no server runs twice
stages    a node's progress, as Nova stores it
servers   which servers move, and in which order
survey    the servers that a failure would leave down
pings     which nodes answer
power     a node's BMC and outlets
nova      the requests to Nova
"""
