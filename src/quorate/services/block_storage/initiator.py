"""The iSCSI initiator of compute nodes: a server's writes wait during a failover of its volume, and never fail.

Linux has two time-outs after which it returns an error to the server. Both have the highest useful value:

- `replacement_timeout`: how long requests wait for a lost connection. -1 has no limit.
- The time for one SCSI command. After a reconnection the kernel repeats the interrupted commands, but only up to six
  times this time after their start. DRBD also freezes requests while a node is fenced, on a connection that works. The
  default of 30 s is too short for both.

Without an answer for some seconds the initiator connects again. It then finds the address on the other node.
"""

import hashlib

from quorate.cluster.model import Cluster
from quorate.services.parts import File, Unit

PACKAGE = "open-iscsi"
UNIT = "iscsid.service"
UNITS = (Unit(UNIT, enabled=True),)

PING_INTERVAL, PING_TIMEOUT = 2, 3
"""Seconds between two pings on an idle connection, and until a missing answer ends the connection. Together they are
shorter than a failover."""
LOGIN_TIMEOUT = 5
RECONNECT = 2 * LOGIN_TIMEOUT
"""Seconds until a repaired path is in use: the attempt in progress may still time out."""
COMMAND_TIMEOUT = 24 * 3600

CONFIGURATION = f"""\
# Written by Quorate from the cluster file. The other settings are Debian's.
iscsid.startup = /bin/systemctl start iscsid.socket
node.startup = manual
node.leading_login = No
# A server's requests wait for a lost connection without a limit.
node.session.timeo.replacement_timeout = -1
node.conn[0].timeo.login_timeout = {LOGIN_TIMEOUT}
node.conn[0].timeo.logout_timeout = 15
node.conn[0].timeo.noop_out_interval = {PING_INTERVAL}
node.conn[0].timeo.noop_out_timeout = {PING_TIMEOUT}
node.session.err_timeo.abort_timeout = 15
node.session.err_timeo.lu_reset_timeout = 30
node.session.err_timeo.tgt_reset_timeout = 30
node.session.initial_login_retry_max = 8
node.session.cmds_max = 128
node.session.queue_depth = 32
node.session.iscsi.InitialR2T = No
node.session.iscsi.ImmediateData = Yes
node.session.iscsi.FirstBurstLength = 262144
node.session.iscsi.MaxBurstLength = 16776192
node.conn[0].iscsi.MaxRecvDataSegmentLength = 262144
node.conn[0].iscsi.MaxXmitDataSegmentLength = 0
discovery.sendtargets.iscsi.MaxRecvDataSegmentLength = 32768
node.session.nr_sessions = 1
node.session.reopen_max = 0
node.session.iscsi.FastAbort = Yes
node.session.scan = auto
"""

RULE = f"""\
# Written by Quorate from the cluster file: seconds for a command to a volume of Cinder.
ACTION=="add|change", SUBSYSTEM=="block", ENV{{DEVTYPE}}=="disk", ATTRS{{vendor}}=="LIO-ORG*", \
    ATTR{{device/timeout}}="{COMMAND_TIMEOUT}"
"""

LVM = """\
# Written by Quorate from the cluster file. These settings override those in lvm.conf.
devices {
	# The logical volume under DRBD has the same content as DRBD's device. LVM must not find the volume group there.
	scan_lvs = 0
	# Servers and backups attach a server's volume to a host. LVM must not activate the server's own volume groups.
	global_filter = ["r|^/dev/disk/by-path/.*-iscsi-iqn.2010-10.org.openstack:|"]
}
"""
LVM_SETTINGS = File("/etc/lvm/lvmlocal.conf", (LVM,))
"""Also for the hosts of Cinder's targets."""


def is_needed(cluster: Cluster) -> bool:
    """Whether volumes may use iSCSI. That is unknown for a site's own back ends and drivers."""
    volumes = cluster.services.block_storage
    if volumes is None:
        return False
    has_more = "enabled_backends" in volumes.settings.get("cinder.conf", {}).get("DEFAULT", {}) or volumes.files
    return bool(has_more) or volumes.store is None or volumes.store.kind not in ("ceph", "rbd", "nfs")


def files(host: str, cluster: Cluster) -> tuple[File, ...]:
    """Its files on a host. The name is the host's own, because a target accepts two hosts of one name as the same."""
    number = hashlib.sha256(f"{host}.{cluster.name}".encode()).hexdigest()[:12]
    name = f"InitiatorName=iqn.1993-08.org.debian:01:{number}\n"
    return (
        File("/etc/iscsi/initiatorname.iscsi", (name,), mode=0o600, restarts=(UNIT,)),
        File("/etc/iscsi/iscsid.conf", (CONFIGURATION,), mode=0o600, restarts=(UNIT,)),
        File("/etc/udev/rules.d/60-quorate-volumes.rules", (RULE,)),
        LVM_SETTINGS,
    )
