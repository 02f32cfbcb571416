"""Modules for programs of several folders.

files      writes a file, also where a service's account could interfere
owner      verified connections to the services of a node
pings      which nodes answer
addresses  which addresses this host has
members    whether the cluster can spare a node
threads    the threads of a daemon
cloud      a client of OpenStack's APIs
errors     the failure of a program
mariadb    the command line of MariaDB's clients
proc_drbd  the state of DRBD's devices
trail      the journals and entries of the audit trail
waiting    the polling loop
"""
