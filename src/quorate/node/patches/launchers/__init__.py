"""Programs that load a part of OpenStack, install its patches, and start it. Some have patches of their own.

libraries        the patches that Python loads at its start
hang_timer       a conductor, scheduler or engine that ends when it hangs
identity_api     Keystone, with its policy loaded before the first request
image_api        Glance, which is active only on the node with its volume
compute_api      Nova's APIs, loaded once for all their processes
compute_workers  Nova's conductor and scheduler, loaded once for both
compute_node     nova-compute, which waits until Placement and Identity have a server
network_api      Neutron's API, loaded once for all its processes
network_workers  Neutron's other programs, loaded once for all of them
metadata_agent   Neutron's metadata agent, with stricter handling of requests
ovn_sync         makes OVN's database equal to Neutron's after a restore
volume_api       Cinder's API, with its policy loaded before the first request
volume_backups   cinder-backup, which keeps trying to set up its store
stack_api        Heat's API
stack_engine     Heat's engine
key_api          Barbican's API
dashboard        Horizon in a virtual environment
balancer_api     Octavia's API, with one driver per process
balancer_agent   Octavia's driver agent, which ends with any of its processes
balancer_sync    makes OVN's load balancers equal to Octavia's
"""
