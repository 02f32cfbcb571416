"""The tools that faults use.

of_site      all tools of a site; those for power, links and BMCs need a lab
facility     failures of racks, switches and power feeds in the lab
backups      backups for the drill of an accidental deletion
rebuilding   new nodes and their data, for the drill of a total loss
commands     programs and timers on the nodes
processes    signals to the processes of systemd units
packages     the maintainer scripts of the installed packages
membership   waiting for a node or for the cluster
own_commands Quorate's commands in processes of their own
"""
