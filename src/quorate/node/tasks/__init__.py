"""Programs that make one change for a command. Each is sent for one run.

catalogue         registers services, endpoints and accounts in Identity
compute_services  puts compute nodes into zones, or removes them from Nova and Placement
volume_types      creates and removes volume types in Cinder
maintenance       moves the servers off a compute node
balancer          tells HAProxy of API servers that stop
start_block       keeps units from starting during an installation
upgrade           installs package updates
virtual_environment
                  installs the Python packages of a release of OpenStack
network_caches    makes Nova read the addresses of servers from Neutron again
own_files         removes a site's own files that have left its folder
keys              writes and removes Keystone's keys
cookie            gives a running broker a new Erlang cookie
lease.sh          takes and releases the cluster's lock
environment       runs a command with secrets in environment variables
"""
