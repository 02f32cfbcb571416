"""Programs that run on the nodes. They import only each other and the standard library; patches also OpenStack.

agents      resource agents, and fencing
galera      the start, state and eviction of Galera's members
evacuation  fences a dead compute node, and starts its servers on others
health      tests each host's stores, tunnels and uplinks, and moves work away from broken ones
interrupted ends the work on servers that a failed host has left unfinished
membership  moves the load balancers' addresses without fencing, and ends connections to a lost node
backups     backups and their restoration
inspection  the state of a node
tasks       single changes, such as accounts in Identity
units       the firewall, the watchdog, and helpers of other services
patches     entry points and corrections of OpenStack's programs
faults      for drills
shared      modules for several of these
shipping    their texts, as a node gets them; it doesn't run there

Many of them start during an outage, on a node with little processor time to spare. So they import as little as
possible. Agents that need only one or two other programs are shell scripts, because a shell starts in a tenth of
Python's time.
"""

from quorate.node.shipping import program, source

__all__ = ["program", "source"]
