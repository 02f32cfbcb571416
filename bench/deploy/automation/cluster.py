"""MariaDB on DRBD under Pacemaker, with the operations of pyinfra. The inventory has the data."""

from pyinfra import host
from pyinfra.facts.files import File
from pyinfra.operations import apt, files, server, systemd
from pyinfra.operations.util import any_changed

CREATED = "/var/lib/drbd/mysql.created"
RESOURCES = "/etc/corosync/resources.crm"
ONLINE = 'crm_mon --one-shot --output-as=xml | grep -c \'<node [^>]*online="true"[^>]* pending="false"\''

data = host.data
variables = {**data.variables, "jinja_env_kwargs": {"trim_blocks": True}}
nodes = data.variables["nodes"]
volume = data.variables["volume"]

apt.packages(name="Install the packages", packages=data.packages)
configuration = files.template(
    name="Write Corosync's configuration",
    src="templates/corosync.conf.j2",
    dest="/etc/corosync/corosync.conf",
    mode="644",
    **variables,
)
key = files.put(
    name="Write Corosync's key", src=data.corosync_key, dest="/etc/corosync/authkey", mode="400", add_deploy_dir=False
)
files.template(
    name="Write DRBD's resource",
    src="templates/mysql.res.j2",
    dest="/etc/drbd.d/mysql.res",
    mode="644",
    **variables,
)
files.directory(name="Create the folder for MariaDB's log", path="/var/log/mysql", user="mysql", mode="755")
systemd.service(
    name="Restart Corosync if its configuration has changed",
    service="corosync",
    restarted=True,
    _if=any_changed(configuration, key),
)
for service in ("corosync", "pacemaker"):
    # As the other tools: update-rc.d fails in the lab's image.
    without_sysv = {"SYSTEMCTL_SKIP_SYSV": "1"}
    systemd.service(name=f"Start {service}", service=service, running=True, enabled=True, _env=without_sysv)

if "storage" in host.groups and not host.get_fact(File, path=CREATED):
    server.shell(
        name="Start DRBD with new metadata",
        commands=["modprobe drbd", "drbdadm create-md --force mysql", "drbdadm up mysql"],
    )
    if host.name == volume["hosts"][0]["name"]:
        server.shell(
            name="Create an empty database on the volume",
            commands=[
                "until drbdadm cstate mysql | grep -qx Connected; do sleep 0.5; done",
                # Skips the first synchronisation, as both disks are new.
                "drbdadm new-current-uuid --clear-bitmap mysql/0",
                "drbdadm primary mysql",
                f"mkfs.ext4 -q {volume['device']}",
                f"mount {volume['device']} /var/lib/mysql",
                "chown mysql:mysql /var/lib/mysql",
                data.create_database,
                "umount /var/lib/mysql",
            ],
            _timeout=180,
        )
    server.shell(
        name="Stop DRBD, which Pacemaker starts from now on", commands=["drbdadm down mysql", f"touch {CREATED}"]
    )

if host.name == nodes[0]["name"]:
    resources = files.template(
        name="Write the resources", src="templates/resources.crm.j2", dest=RESOURCES, mode="600", **variables
    )
    server.shell(
        name="Load the resources with crmsh when all nodes are online",
        commands=[
            f'until [ "$({ONLINE})" = {len(nodes)} ]; do sleep 1; done',
            f"crm --force configure load update {RESOURCES}",
        ],
        _if=resources.did_change,
        _timeout=180,
    )
