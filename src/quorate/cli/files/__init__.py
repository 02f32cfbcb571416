"""The commands for the cluster file.

discover  `discover`: a first cluster file from existing hosts
cluster   `init` and `show`: create secrets, print the complete cluster file
packages  `packages`: the lock of OpenStack's Python packages
examples  `examples`: write example cluster files
"""
