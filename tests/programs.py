"""Programs that tests run, and the Debian package of each. `debian-packages-dev.txt` lists these packages.

A test whose program is missing is skipped on a contributor's machine. In CI it fails.
"""

import os
import shutil

import pytest

PACKAGES = {
    "/usr/lib/drbd/drbdadm-84": "drbd-utils",
    "/usr/lib/galera/libgalera_smm.so": "galera-4",
    "/usr/lib/python3/dist-packages/eventlet": "python3-eventlet",
    "/usr/lib/python3/dist-packages/kombu": "python3-kombu",
    "/usr/lib/python3/dist-packages/oslo_db": "python3-oslo.db",
    "/usr/lib/python3/dist-packages/oslo_log": "python3-oslo.log",
    "/usr/lib/python3/dist-packages/oslo_service": "python3-oslo.service",
    "/usr/lib/python3/dist-packages/pymysql": "python3-pymysql",
    "/usr/libexec/heartbeat/send_arp": "resource-agents",
    "/usr/lib/uwsgi/plugins/python3_plugin.so": "uwsgi-plugin-python3",
    "/usr/sbin/fence_apc_snmp": "fence-agents",
    "/usr/sbin/fence_redfish": "fence-agents",
    "age": "age",
    "apt-config": "apt",
    "busybox": "busybox-static",
    "chromium": "chromium",
    "cibadmin": "pacemaker-cli-utils",
    "corosync": "corosync",
    "crm_simulate": "pacemaker-cli-utils",
    "crm_verify": "pacemaker-cli-utils",
    "curl": "curl",
    "drbdadm": "drbd-utils",
    "fuser": "psmisc",
    "ganesha.nfsd": "nfs-ganesha-vfs",
    "haproxy": "haproxy",
    "ip": "iproute2",
    "ipmitool": "ipmitool",
    "losetup": "mount",
    "mariadb": "mariadb-client-core",
    "mariadb-backup": "mariadb-backup",
    "mariadb-dump": "mariadb-client",
    "mariadb-install-db": "mariadb-server-core",
    "mariadbd": "mariadb-server-core",
    "mkfs.ext4": "e2fsprogs",
    "nft": "nftables",
    "ocf-tester": "resource-agents",
    "ovn-northd": "ovn-central",
    "ovs-vsctl": "openvswitch-switch",
    "ping": "iputils-ping",
    "prometheus": "prometheus",
    "promtool": "prometheus",
    "qemu-img": "qemu-utils",
    "rclone": "rclone",
    "slapd": "slapd",
    "ss": "iproute2",
    "sshd": "openssh-server",
    "ssh-keygen": "openssh-client",
    "sudo": "sudo",
    "snmpget": "snmp",
    "uwsgi-core": "uwsgi-core",
    "xmllint": "libxml2-utils",
    "zstd": "zstd",
}


def need(*programs: str) -> None:
    """Skips the test if one of these programs or files is missing; in CI, fails it."""
    missing = [program for program in programs if not (shutil.which(program) or os.path.exists(program))]  # noqa: PTH110
    if not missing:
        return
    packages = " ".join(dict.fromkeys(PACKAGES[program] for program in missing))
    reason = f"{', '.join(missing)} not found: apt-get install {packages}"
    if os.environ.get("CI") == "true":
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)
