"""The cluster file: reads it, checks it, and fills in every default.

Pure: no module here touches a disk or a network.

loading   from a file's bytes to a `Cluster`, or to an error with all findings
text      the file as text: parsed, expanded, and written
keys      the keys of the file, and the values that each accepts
filling   the defaults
checking  the checks that compare values with each other
twins     a site's cluster file, adapted to the lab
offerings  the section of that name: external networks, flavors, images and default quotas

model       the complete cluster as typed data
releases    the releases of OpenStack, and their paths on a host
facility    the facility as typed data, with default failure rates and repair times
limits      the limits for clients as typed data, with their defaults
findings    findings with position and fix, and suggestions for misspelt names
graphs      the order and the cycles of dependencies
units       durations and sizes with their units, `30s` and `2GiB`
chassis     the ID of a host in OVN
interfaces  the port and the adapter that the name of an interface shows

ceph        the section `ceph`: its keys, defaults and checks
canary      the same for the section `canary`
object_store
            the same for the service `object-store`
evacuation  defaults and checks for the evacuation of compute nodes
openid      keys and defaults of the section `openid`
"""
