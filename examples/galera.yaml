# A database whose clients wait for about three seconds when its active node fails: a server with all data on each node.
cluster: galera
nodes: [ctl1, ctl2, ctl3]
services:
  database: {replicated_by: galera}
