"""The commands that read a running cluster.

status      `status`: the current state of the cluster
audit       `audit`: the differences between the databases and the compute nodes
logs        `logs`: the merged journals
monitoring  `serve` and `monitoring`: the live page, and files for Prometheus and Grafana
"""
