"""The probes: one for each kind of service.

by_service      the probe of each service
sql             the database: transfers between bank accounts
messaging       RabbitMQ: numbered messages to a quorum queue
rest            common parts of the probes for HTTP services
administration  their requests before and after the load
identity        Keystone: tokens and groups
placement       Placement: traits
image           Glance: uploaded images
compute         Nova: empty host aggregates
block_storage   Cinder: writes of the first server to its volume
dashboard       Horizon: log-ins and sessions
address         virtual addresses: TCP connections, and the hosts that answer to ARP
"""
