"""The tools for faults that need only SSH. `cli.drill_tools` adds those of a lab.

commands     programs and timers on the nodes
processes    signals to the processes of systemd units
packages     the maintainer scripts of the installed packages
membership   waiting for a node or for the cluster
own_commands Quorate's commands in processes of their own
"""
