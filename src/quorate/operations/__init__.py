"""Procedures of several steps on a running cluster. Each can be interrupted, and continues when it is repeated.

`apply` runs the two moves when the cluster file asks for them. The others have commands.

moving           a replica that moves to another host
to_galera        the database, from a volume into a Galera cluster
routine          `maintain`, `move` and `restart`, with their checks and effects
draining         `maintain` for a host with servers or routers
gateways         the handover of routers
updates          the package updates that a host can get
environment_updates
                 those of OpenStack's virtual environment
upgrading        the upgrade of one host
data_migrations  the online data migrations of OpenStack, after an upgrade
standby          the standby of a node
switching        the switch-over of a service
rotation         the rotation of Identity's keys
rekeying         the part of `rotate` for keys that need more than `apply`
copies           the choices of `recover`, for each kind of replicated data
recovery         an operator's choice between two copies of a volume
ovn_recovery     OVN's databases, after they have lost their majority for good
broker_recovery  a new cluster of brokers, in the same case
tasks            runs the commands that a service declares, such as those after a restore
"""
