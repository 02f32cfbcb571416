"""The programs of the members of a Galera cluster.

start          starts MariaDB in a Galera cluster, or begins the cluster with the newest data
aside          its part that keeps a copy of data before a state transfer overwrites it
state          tells HAProxy and the other nodes the state of this node's MariaDB
sql_socket     its client for MariaDB
eviction       shortens Galera's time-out when a member has certainly failed
process_group  its connection to Corosync
arbitrator     runs the third member of a Galera cluster with two servers
servers        the state of Galera's servers, and the one with the clients
"""
