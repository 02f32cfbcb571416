# Three controllers, and the core of an OpenStack control plane that survives the loss of any one of them.
# Everything that isn't written here has a default: `quorate show` prints it. examples/explicit.yaml spells it all out.
cluster: lab
firewall: strict # only hosts on the brokers' network reach them
nodes: [ctl1, ctl2, ctl3] # three, so that two still are the majority when one is lost
services:
  database: # MariaDB on DRBD, on the first two nodes, behind an address that moves with it
  messaging: # RabbitMQ on all three, each message on two of them at least
  identity: # Keystone on all three
  image: # Glance where its images are: on a second DRBD volume, on the first two nodes
objectives:
  # The rest is held to 30 s. These wait for the database, and then for Python on a third of two cores.
  identity: {downtime: 60s}
  image: {downtime: 60s}
