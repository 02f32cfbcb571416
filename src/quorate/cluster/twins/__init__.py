"""A site's cluster file, adapted to the lab.

twin        adapts a site's cluster file to the lab
twin_hosts  selects and adapts its compute nodes
twin_bmcs   adapts its BMCs and outlets
"""
