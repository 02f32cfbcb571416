"""Programs that run on the nodes. They use only the standard library, as the nodes have no other part of this project.

Resource agents, for Pacemaker:

mariadb         MariaDB; the monitor requires an answer from the server
galera_server   a server of a Galera cluster, which may take long to start
openstack_api   an OpenStack API; the monitor requires an answer by HTTP
rabbitmq        a RabbitMQ broker; the monitor requires an answer by AMQP
backing_disk    detects a disk under a DRBD volume that hangs
iscsi_targets   activates a volume group and its iSCSI targets
links           reports lost network links as node attributes
links.sh        its monitor
address.sh      a floating address
filesystem.sh   the file system on a replicated volume
drbd.sh         a replica of a volume; runs ocf:linbit:drbd where that has work to do
is_planned.sh   tells a planned stop from one after a failure
drain.sh        lets a server's requests end before planned work stops it, or unmounts its volume
drain_address   lets the requests at the API address end before planned work moves it
ocf             the common part of the agents in Python: metadata, parameters, exit codes, systemd units

Other installed programs:

fence_peer      DRBD's fence-peer handler: decides whether a node may write without its peer
find_peer       selects the broker whose cluster a new RabbitMQ broker joins
galera_start    starts MariaDB in a Galera cluster, or begins the cluster with the newest data
galera_aside    its part that keeps a copy of data before a state transfer overwrites it
galera_state    tells HAProxy and the other nodes the state of this node's MariaDB
sql_socket      its client for MariaDB; other programs import it
galera_eviction shortens Galera's time-out when a member has certainly failed
process_group   its connection to Corosync
galera_arbitrator
                runs the third member of a Galera cluster with two servers
broker_failover lets OpenStack's services leave a broker whose host is off
database_plugin lets OpenStack's services wait for the database
transactions    its part that continues a transaction after a failover
end_requests.lua
                ends the requests in HAProxy whose server is down
hold_requests.lua
                lets requests wait in HAProxy while their only server moves
compute_api     Nova's APIs, loaded once for all their processes
compute_workers Nova's conductor and scheduler, loaded once for both
neutron_retries lets Nova repeat requests that Neutron answers with 503
guest_resolvers keeps Neutron from giving servers a loopback address as their resolver
lost_builds     gives servers whose creation was interrupted the state ERROR
compute_node    nova-compute, which waits until Placement and Identity have a server
snapshot_locations lets Nova register a snapshot that it has cloned within Ceph
compute_identity gives a reinstalled compute node its UUID back
hang_timer      ends a conductor, scheduler or engine that hangs
watchdog        ends suspended processes of OVN, Open vSwitch and the hypervisor
shared_memory   lets the processes of an API share the memory of the loaded program
identity_api    Keystone, with its policy loaded before the first request
image_api       Glance, which is active only on the node with its volume
network_api     Neutron's API, loaded once for all its processes
network_workers Neutron's other programs, loaded once for all of them
ovn_database    makes the files of OVN's databases, and lets their servers join
firewall        loads the node's firewall
fence_quorate.sh
                the fence agent: fence_ipmilan, without waiting for a node to switch on
ipmitool.sh     runs ipmitool with a password from a file
scheduled_backup
                makes a backup of the database if one is due
scheduled_logs  copies the latest changes of the database into the folder of the latest backup
scheduled_images
                copies new images to the backups
retention       which scheduled backups are deleted
verification    restores a scheduled backup each week, as a test
schedule        what these share: the configuration, the target and the results
turns           which server of a Galera cluster works for them

Programs that are sent to a node for one run:

inspect         reads the state of a node, for `quorate apply`, `plan` and `status`
inspect_disks, inspect_files, inspect_sql
                its parts; it imports them
galera_servers  the state of Galera's servers, and the one with the clients; other programs import it
domains         lists the servers in libvirt
ovn_sync        makes OVN's database equal to Neutron's after a restore
network_caches  makes Nova read the addresses of servers from Neutron again
ceph_access     tests keys and pools of Ceph
logins          tests accounts at the services of a node
owner           verified connections to the services of a node; the programs before and after import it
catalogue       registers services, endpoints and accounts in Identity
compute_services
                removes compute nodes from Nova and Placement
files           writes a file, also where a service's account could interfere; other programs import it
own_files       removes a site's own files that have left its folder
keys            writes and removes Keystone's keys
environment     runs a command with secrets in environment variables
survey          reads the state of a node that other tools installed, for `quorate check`
backup          sends an encrypted copy of the running database
logs            lists the database's binary logs, and sends parts of them, encrypted
binary_log      the format of these logs; other programs import it
marks           the same place in the logs of all servers of a Galera cluster; other programs import it
installations   tells the running database from a lost one; other programs import it
changes         which parts of these logs a target lacks; Quorate itself uses it, too
images          reads and writes the files of images, encrypted on their way
rclone          the command that stores backups on other machines
scratch         runs a second database with data from a backup
exchange        moves data from there into the running database
final_copy      copies the running database, with all changes until its clients were cut off
replay          repeats changes from binary logs in that second database
diagnostics     collects the journal and Pacemaker's inputs after a failed drill
impostor        for drills: replaces a service by one that hangs or returns errors
disk            for drills: breaks and repairs a volume, fills and empties a file system
clock           for drills: sets the clock wrong, and right again

Many of them start during an outage, on a node with little processor time to spare. So they import as little as
possible. Agents that need only one or two other programs are shell scripts, because a shell starts in a tenth of
Python's time.
"""

from importlib import resources


def source(name: str) -> str:
    """The text of a program, by the name of its module (`links`) or file (`ipmitool.sh`)."""
    file = name if "." in name else f"{name}.py"
    return resources.files(__package__).joinpath(file).read_text(encoding="utf-8")


def program(name: str, *modules: str) -> str:
    """The text of a program that is sent to a node for one run, with the modules of this folder that it imports."""
    texts = {each: source(each) for each in (*modules, name)}
    return f"""\
import sys, types
texts = {texts!r}
for name in {modules!r}:
    sys.modules[name] = types.ModuleType(name)
    exec(compile(texts[name], name, "exec"), sys.modules[name].__dict__)
exec(compile(texts[{name!r}], {name!r}, "exec"))
"""
