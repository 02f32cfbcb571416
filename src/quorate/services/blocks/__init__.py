"""The building blocks of blueprints.

replicated_filesystem  a file system on DRBD, mounted on the primary
floating_address       an IP address that moves with a service
only_on                restricts a resource to some nodes
links                  moves services off a node that lost a network
watchdog               restarts suspended programs that Pacemaker doesn't manage
before_stop            lets requests end before planned work stops a resource
slow_nodes             longer timeouts and intervals for nodes that may stall
sizes                  caches, workers and connections for the number of compute nodes
agents                 files of the resource agents, and settings for the units that they start
node_programs          the package with Quorate's programs, and the files that start them
own_settings           the rules for own settings of all services
accepted_keys          both values of a secret during its rotation
fingerprints           keeps `apply` from replacing a key of stored data
ceph                   clients of a site's Ceph
external_stores        what images and volumes on external stores have in common
watched_stores         the hosts of each store, and how the health monitor tests it
backup_schedule        the timers for backups of the database and the images
backup_target          options of the program that stores backups on other machines
"""
