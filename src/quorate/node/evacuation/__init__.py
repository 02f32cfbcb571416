"""Fences a dead compute node, and starts its servers on others.

daemon      the program on each controller
recovery    the steps for a silent node, and why no server runs twice
impaired    the steps for a node that answers, but has lost its storage or a network, or hangs
stages      the progress, as Nova stores it
servers     which servers move, and when
order       the order in which servers leave a node
properties  a server's opt-out and priority
survey      the servers that a failure would leave down
room        whether they fit on the other nodes
power       a node's BMC and outlets
nova        the requests to Nova, Placement, Neutron and Cinder
"""
