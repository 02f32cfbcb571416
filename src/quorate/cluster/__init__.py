"""The cluster file: reads it, checks it, and fills in every default.

Pure: no module here touches a disk or a network.

loading            from a file's bytes to a `Cluster`, or to an error with all findings
document           parses YAML into plain data, with the position of every key and value
syntax             the line that causes a syntax error
characters         invisible characters: where they are accepted, and their names
encoding           decodes text files: UTF-8 or UTF-16, with or without a byte-order mark
short_forms        expands lists of hosts, groups of compute nodes and PDUs
ranges             expands ranges such as `cmp[01-30]`
schema             the keys of the file, as written
schema_base        the base of all sections: strict types, no unknown keys
schema_bmc         the keys of a host's `bmc`
schema_facility    the keys of the sections `facility` and `waivers`
json_schema        the keys as a JSON Schema, for editors
values             checks of single values: addresses, sizes, durations
stores             checks of the stores of images and volumes
ceph               the section `ceph`: its keys, defaults and checks
canary             the same for the section `canary`
service_settings   the site's own settings of services: their shape and values
backup_places      where backups are stored: a folder, an SSH server or a bucket of S3
interfaces         the port and the adapter that the name of an interface shows
units              durations and sizes with their units, `30s` and `2GiB`
defaults           fills in the defaults, and records the origin of every value
host_defaults      the same for hosts
facility_defaults  the same for the facility
bmc                the same for BMCs and outlets
provider_networks  the same for provider networks and their gateways
worked             the origin of every value, and missing values
checks             checks that compare values with each other
service_checks     the same for services
evacuation         defaults and checks for the evacuation of compute nodes
bmc_checks         the same for BMCs and outlets
facility_checks    the same for the facility
provider_network_checks  the same for provider networks
findings           findings with position and fix, and suggestions for misspelt names
model              the complete cluster as typed data
facility           the facility as typed data, with default failure rates and repair times
writing            writes a cluster as a cluster file, with the origin of every value
twin               adapts a site's cluster file to the lab
twin_hosts         selects and adapts its compute nodes
twin_bmcs          adapts its BMCs and outlets
"""
