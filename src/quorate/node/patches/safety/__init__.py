"""Rules that keep a server from running twice, and data from being lost. No service runs without them.

failed_cells        lets Nova's API fail with its database, instead of returning a part of a list
compute_record      keeps nova-compute in agreement with a restored database
fenced_nodes        keeps the servers of a fenced compute node from running twice
evacuation_records  lets only one target claim an evacuation, and revokes stalled ones
evacuation_target   removes a server whose evacuation was interrupted
shared_disks        keeps an automatic evacuation from replacing a server's disk
stale_calls         refuses queued calls for a server that has left, or for work that has ended
server_folders      keeps a server's folder at a hard reboot
"""
