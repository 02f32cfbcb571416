"""The commands that test a cluster, and the lab.

drill            `drill`: inject a fault under load and measure the outage
drill_sequences  `drill --random`, `--replay` and `--shrink`
drill_table      tables of faults and of drill results, and the report of all drills
report           `report`: an HTML page of saved drills, and the comparison of two sets
verify           `verify`: run OpenStack's own tests against the cloud
lab              `lab`: a copy of the cluster on this machine
demo             `demo`: build a cluster in the lab and measure a failover
"""
