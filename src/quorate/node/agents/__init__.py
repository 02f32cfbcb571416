"""Resource agents and fence agents for Pacemaker, and the programs that they and DRBD run.

mariadb           MariaDB; the monitor requires an answer from the server
galera_server     a server of a Galera cluster, which may take long to start
openstack_api     an OpenStack API; the monitor requires an answer by HTTP
rabbitmq          a RabbitMQ broker; the monitor requires an answer by AMQP
backing_disk      detects a disk under a DRBD volume that hangs
backing_disk.sh   its monitor
iscsi_targets     activates a volume group and its iSCSI targets
links             reports lost network links as node attributes
links.sh          its monitor
address.sh        a floating address
filesystem.sh     the file system on a replicated volume
drbd.sh           a replica of a volume; runs ocf:linbit:drbd where that has work to do
is_planned.sh     tells a planned stop from one after a failure
drain.sh          lets a server's requests end before planned work stops it, or unmounts its volume
drain_address     lets the requests at the API address end before planned work moves it
fence_peer        DRBD's fence-peer handler: decides whether a node may write without its peer
fence_quorate.sh  the fence agent: fence_ipmilan, without waiting for a node to switch on
fence_any         the same for any other agent, with secrets from a file
fence_parameters  its parameters
ipmitool.sh       runs ipmitool with a password from a file
ocf               the common part of the agents in Python: metadata, parameters, exit codes, systemd units
"""
