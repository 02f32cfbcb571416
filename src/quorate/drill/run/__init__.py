"""Running one drill.

ordering      the options of a drill, and the drill for a site
runner        the sequence of a drill, from its preparation to its verdict
preparation   everything before the fault: checks, target, predictions, probes
broker_access lets the messaging probe through a strict firewall
breaking      the fault and the recovery from it, under load
lasting       observing the cluster while a fault lasts, to compare it with the prediction
guard         guardrails of a real cluster: conditions for a fault, and reasons to end a drill early
detection     whether `quorate check --live` reports a fault while it lasts
judging       the verdict from all measurements
diagnostics   journals, scheduler inputs and versions, collected after a failed drill
saved         `drill.json` and the cluster file, with which a drill can be repeated
evacuation    faults that move the first server to another node
compute_nodes faults that take down compute nodes
paths         faults that leave their hosts alive, such as one dead link
status        whether `quorate status` reports the fault
programs      programs that systemd restarts without Pacemaker
new_servers   servers that are requested during the fault
overlap       work that the fault interrupts, and a node that is out before it
"""
