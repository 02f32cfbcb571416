"""Entry points and corrections of OpenStack's programs, which run in their Python. See docs/patches.md.

libraries           the patches that Python loads at its start
import_hook         changes a library when a service imports it
entry_points        lets stevedore list the installed plugins in one pass
warm_start          lets an API parse its policy and compile its routes once
broker_failover     lets OpenStack's services leave a broker whose host is off
tls_errors          keeps the failure of one TLS connection away from the others
database_plugin     lets OpenStack's services wait for the database
transactions        its part that continues a transaction after a failover
shared_memory       lets the processes of an API share the memory of the loaded program
hang_timer          ends a conductor, scheduler or engine that hangs
identity_api        Keystone, with its policy loaded before the first request
known_passwords     lets Keystone skip bcrypt for a long password that has matched before
image_api           Glance, which is active only on the node with its volume
compute_api         Nova's APIs, loaded once for all their processes
failed_cells        lets Nova's API fail with its database, instead of returning a part of a list
compute_workers     Nova's conductor and scheduler, loaded once for both
neutron_retries     lets Nova repeat requests that Neutron answers with 503
lost_builds         gives servers whose creation was interrupted the state ERROR
compute_node        nova-compute, which waits until Placement and Identity have a server
snapshot_locations  lets Nova register a snapshot that it has cloned within Ceph
compute_identity    gives a reinstalled compute node its UUID back
compute_record      keeps nova-compute in agreement with a restored database
fenced_nodes        keeps the servers of a fenced compute node from running twice
evacuation_records  lets only one target claim an evacuation, and revokes stalled ones
evacuation_target   removes a server whose evacuation was interrupted
shared_disks        keeps an automatic evacuation from replacing a server's disk
stale_calls         refuses queued calls for a server that has left, or for work that has ended
apparmor            keeps live migrations away from nodes that lack the source's AppArmor
server_folders      keeps a server's folder at a hard reboot
paused_servers      starts an active server after a boot, even if its QEMU was paused
crashed_servers     restarts a server whose QEMU has crashed
network_api         Neutron's API, loaded once for all its processes
network_workers     Neutron's other programs, loaded once for all of them
metadata_agent      Neutron's metadata agent, with stricter handling of requests
guest_resolvers     keeps Neutron from giving servers a loopback address as their resolver
ovn_sync            makes OVN's database equal to Neutron's after a restore
volume_backups      cinder-backup, which keeps trying to set up its store
balancer_api        Octavia's API, with one driver per process
balancer_agent      Octavia's driver agent, which ends with any of its processes
balancer_sync       makes OVN's load balancers equal to Octavia's
"""
