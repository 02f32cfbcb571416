"""The commands with their summaries, without the modules that implement them.

`quorate --help` and the completion of a command's name need nothing else. Importing all modules takes a second.
"""

import typer

TASKS = {
    "Describe a cluster": {
        "examples": "Write example cluster files to a folder.",
        "discover": "Read hosts over SSH, and write a cluster file for them. Changes nothing on the hosts.",
        "init": "Create missing secrets and certificates next to the cluster file. Existing ones are kept.",
        "show": "Print the cluster file with all defaults filled in, and the origin of each value.",
        "schema": "Print the JSON Schema of cluster files, for editors.",
    },
    "Build and change it": {
        "plan": "Show the changes that `apply` would make. Changes nothing.",
        "apply": "Configure the hosts and the cluster as in the cluster file, and wait until the cluster is ready.",
        "maintain": "Move all services, servers and routers off a node, for planned work.",
        "move": "Switch a service over to another node.",
        "restart": "Restart a service on the controllers: one at a time, if it has several instances.",
        "upgrade": "Install package updates on all hosts, one at a time, with a reboot where it is needed.",
        "packages": "List, renew and pin the Python packages of OpenStack. Changes no host.",
        "rotate": "Replace passwords, keys and certificates while the cloud runs.",
        "keys": "Compare and rotate the keys of the Identity service.",
        "clean": "Delete databases, volumes and copies of data that are set aside.",
    },
    "Watch it": {
        "status": "Show nodes, quorum, links, fencing, services, replication and failures.",
        "audit": "Compare the records of Nova, Cinder, Neutron and Placement with the compute nodes. Changes nothing.",
        "logs": "Show the journals of all hosts as one, in order of time.",
        "serve": "Serve a read-only page with the live state of the cluster.",
        "monitoring": "Write Prometheus's scrape configuration and alert rules, and a dashboard for Grafana.",
    },
    "Protect and recover its data": {
        "backup": "Back up the databases, the images and the cluster file; or use one of the commands below.",
        "restore": "Replace databases by those of a backup. The replaced ones are kept until `quorate backup clean`.",
        "recover": "Continue with one copy of a service's data, after a split brain or the final loss of a node.",
    },
    "Predict and test failures": {
        "check": "Find weaknesses of a cluster and predict the effect of each failure. Changes nothing.",
        "explain": "Explain a finding of `check`: the requirement, the reason and the fix.",
        "drill": "Inject a fault while clients write, and measure the outage and lost writes.",
        "report": "Write a report of saved drills (`quorate report FOLDER`), or compare them.",
        "verify": "Run OpenStack's own tests (Tempest) against the cloud, and delete what they have created.",
        "lab": "Run a copy of the cluster on this machine, to test failures on.",
        "demo": "Build the cluster in the lab, cut the power of the active database node, and measure the outage.",
    },
    "Other": {
        "version": "Print the version.",
    },
}
"""By task: the commands, each with the first paragraph of its help."""
SUMMARIES = {name: summary for own in TASKS.values() for name, summary in own.items()}


def register(app: typer.Typer) -> None:
    """Adds all commands, to be listed but not run."""
    for task, own in TASKS.items():
        for name, summary in own.items():
            app.command(name, help=summary, rich_help_panel=task)(_nothing)


def _nothing() -> None:
    raise AssertionError("a command runs from its own module")
