"""Steps for whatever has left the cluster file.

leftovers               files and accounts of services that left the cluster file
departed                nodes that left it
departed_compute_nodes  compute nodes that left it
aside                   data that is no longer in use, until `quorate clean` deletes it
"""
