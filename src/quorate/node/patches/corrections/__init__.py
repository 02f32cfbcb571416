"""Corrections of upstream bugs, and of gaps in the handling of failures. No service runs without them.

broker_failover     lets OpenStack's services leave a broker whose host is off
tls_errors          keeps the failure of one TLS connection away from the others
transactions        continues a transaction after a failover of the database
cached_tokens       keeps tokens out of Keystone's cache
request_state       gives each of Keystone's threads its own state of a request
delegated_tokens    limits what Keystone's delegated tokens can do
identity_audit      writes Keystone's logins and changes to the audit trail
template_sources    keeps the URLs of Heat's users away from the site's networks
ceph_reserve        ends uploads of images while Ceph is nearly full
second_passwords    lets Keystone accept two passwords of an account during a rotation
neutron_retries     lets Nova repeat requests that Neutron answers with 503
lost_builds         gives servers whose creation was interrupted the state ERROR
snapshot_locations  lets Nova register a snapshot that it has cloned within Ceph
staged_images       lets Glance import images without a shared folder, and without filling the disk
compute_identity    gives a reinstalled compute node its UUID back
apparmor            keeps live migrations away from nodes that lack the source's AppArmor
paused_servers      starts an active server after a boot, even if its QEMU was paused
crashed_servers     restarts a server whose QEMU has crashed
guest_resolvers     keeps Neutron from giving servers a loopback address as their resolver
newer_routers       lets Neutron accept the routers that its next release has written to OVN
shell_values        escapes the values in Horizon's openrc files
empty_calls         lets Horizon run an empty list of parallel calls
metadata_secrets    lets Nova's metadata API accept two shared secrets
dead_consoles       refuses consoles and diagnostics of a dead compute node at once
"""
