"""The command line: one module per command, and the modules that commands share.

Commands parse options, call the layers below and print the result. Results go to standard output, progress and
errors to standard error.

main               entry point; turns errors into messages and exit statuses
outline            the commands with their summaries, for `--help` and completion
discover           `discover`: a first cluster file from existing hosts
cluster            `init` and `show`: create secrets, print the complete cluster file
check              `check`: weaknesses, predicted failures and recovery times
check_input        the files that `check` gets, in any form
check_output       the result of a check as text, JSON and SARIF
check_topology     the results from the dependency graph: downtime, pairs of failures, fixes
check_why          `check --why`: where a resource runs, or why it is stopped
explain            `explain`: what docs/findings.md says about a finding
examples           `examples`: write example cluster files
converge           `plan` and `apply`: show and make the changes that the cluster file requires
plan_output        the result of `plan` as text and JSON
routine            `maintain`, `move` and `restart`
upgrade            `upgrade`: package updates, one host at a time
effects            the effects of a change on clients
logs               `logs`: the merged journals
monitoring         `serve` and `monitoring`: the live page, and files for Prometheus and Grafana
status             `status`: the current state of the cluster
audit              `audit`: the differences between the databases and the compute nodes
verify             `verify`: run OpenStack's own tests against the cloud
recover            `recover`: continue a service with one of two different copies of its data
clean              `clean`: delete data that isn't in the cluster file any more
drill              `drill`: inject a fault under load and measure the outage
drill_options      options shared by all forms of `drill`, and the report of all drills
drill_sequences    `drill --random`, `--replay` and `--shrink`
drill_table        tables of faults and of drill results
drill_tools        the tools that faults use: power, links, BMCs and others
report             `report`: an HTML page of saved drills, and the comparison of two sets
lab                `lab`: a copy of the cluster on this machine
lab_bmcs           the BMCs and outlets of the lab for a cluster file
lab_spec           the lab for a cluster file
facility           failures of racks, switches and power feeds in the lab
demo               `demo`: build a cluster in the lab and measure a failover
first_server       the first server of a lab's cloud, which `demo` creates and drills use
keys               `keys`: compare and rotate the keys of the Identity service
backup             `backup`: protect the cloud's data against deletion and destruction
restore            `restore`: replace databases or tables by those of a backup
backup_site        what these two share: options and texts
backup_extract     `backup extract`: the cluster file and state folder, on a new machine
moment             moments and durations, as people write them
terminal           text from the hosts, made safe for a terminal
drill_backups      backups for the drill of an accidental deletion
drill_rebuilding   new nodes and their data, for the drill of a total loss
site               the options `--file` and `--output`
clouds             clouds.yaml for OpenStack clients
progress           progress on a terminal, or as plain lines
signals            clean shutdown at SIGTERM and SIGHUP
"""
