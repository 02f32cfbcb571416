"""Modules for programs of several folders.

files   writes a file, also where a service's account could interfere
owner   verified connections to the services of a node
pings   which nodes answer
cloud   a client of OpenStack's APIs
errors  the failure of a program
"""
