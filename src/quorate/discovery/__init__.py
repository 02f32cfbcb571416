"""`quorate discover`: a first cluster file from existing hosts, on which nothing changes.

reading   the hosts on the command line, and their facts
networks  the networks that they share, with proposed uses
proposal  the cluster file, with unmet requirements as comments
"""
