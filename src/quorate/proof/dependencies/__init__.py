"""The dependency graph of a cluster: single points of failure, their expected downtime, and fixes. Pure.

tree             the graph as data: parts, gates, and the effect of failed parts
faulttree        builds the graph from a cluster file and its design
hardware         the lower half of the graph: facility, nodes, links and BMCs
adapters         the network interfaces that share a port or an adapter
server_paths     what a dead link does to the servers of its compute node
cutsets          minimal cut sets: the smallest sets of parts that take down a service
topology         weaknesses and pairs, from the cut sets; `--what-if`
single_part      the reason and the fix of `single-part`, if the site has a second part
topology_rules   the texts of its findings
why              the path from a failed part to a service, in words
downtime         expected downtime per year, from the failure rates of the parts
fixes            small changes of a site, ranked by the downtime that they save
damage           the effect of failed parts on the machines, independent of services
picture          the topology as an SVG file
"""
