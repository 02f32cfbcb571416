"""The first server of a cloud: created with everything that it needs, and used by its users during a drill.

first    the server, with its image, networks, addresses and volume
in_lab   that server in the lab of a site
batch    further servers, requested during a fault
"""
