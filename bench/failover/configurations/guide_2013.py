"""The OpenStack High Availability Guide of 2012 and 2013.

Source: https://github.com/openstack/ha-guide, doc/high-availability-guide: pacemaker/section_set_up_corosync.xml,
pacemaker/section_set_basic_cluster_properties.xml, controller/section_mysql.xml.

Time-outs, intervals and options are those of the guide. These differences are due to newer versions and to the lab:

- Corosync 3 has only knet, so the two rings (`rrp_mode: active`) are two links. `token_coefficient` is 0, because
  Corosync 1 had no such addition to `token`.
- Pacemaker 3 has no `ms` resources: a promotable clone has the same options, and the roles have their new names.
- The guide has two nodes. The third one of the lab is a member, but runs neither DRBD nor MariaDB.
- The file system is ext4, as the lab's kernel has no XFS. The device is `/dev/drbd0`: newer versions of DRBD's tools
  have other names in `/dev/drbd/by-res`.

There is no fencing. The monitor of `ocf:heartbeat:mysql` only checks that the process exists.
"""

from bench.failover.configurations.pacemaker_by_hand import (
    DATA,
    LOGS,
    SERVER_OPTIONS,
    PacemakerByHand,
)

from quorate.site import Site

OPTIONS = (
    "token: 10000",
    "token_coefficient: 0",
    "token_retransmits_before_loss_const: 10",
    "crypto_cipher: aes128",
    "crypto_hash: sha1",
)
"""Of Corosync's `totem`."""


def resources(site: Site) -> str:
    """The guide's resources."""
    database = site.design.services["database"]
    volume = site.design.volumes[0]
    others = [node for node in site.cluster.nodes if node not in volume.hosts]
    bans = "".join(
        f"location l_{resource}_not_on_{node} {resource} -inf: {node}\n"
        for node in others
        for resource in ("ms_drbd", "g_mysql")
    )
    return f"""property no-quorum-policy=ignore pe-warn-series-max=1000 pe-input-series-max=1000 \\
    pe-error-series-max=1000 cluster-recheck-interval=5min stonith-enabled=false
primitive p_ip ocf:heartbeat:IPaddr2 \\
    params ip={database.address} cidr_netmask=24 \\
    op monitor interval=30s
primitive p_drbd ocf:linbit:drbd \\
    params drbd_resource=mysql \\
    op start timeout=90s interval=0 \\
    op stop timeout=180s interval=0 \\
    op promote timeout=180s interval=0 \\
    op demote timeout=180s interval=0 \\
    op monitor interval=30s role=Unpromoted \\
    op monitor interval=29s role=Promoted
primitive p_fs ocf:heartbeat:Filesystem \\
    params device={volume.device} directory={DATA} fstype=ext4 options=relatime \\
    op start timeout=60s interval=0 \\
    op stop timeout=180s interval=0 \\
    op monitor interval=60s timeout=60s
primitive p_mysql ocf:heartbeat:mysql \\
    params additional_parameters="{SERVER_OPTIONS} --bind-address={database.address}" config=/etc/mysql/my.cnf \\
        pid=/var/run/mysqld/mysqld.pid socket=/var/run/mysqld/mysqld.sock log={LOGS}/mysqld.log \\
    op monitor interval=20s timeout=10s \\
    op start timeout=120s interval=0 \\
    op stop timeout=120s interval=0
group g_mysql p_ip p_fs p_mysql
clone ms_drbd p_drbd \\
    meta promotable=true notify=true clone-max=2
{bans}colocation c_mysql_on_drbd inf: g_mysql ms_drbd:Promoted
order o_drbd_before_mysql Mandatory: ms_drbd:promote g_mysql:start
"""


GUIDE_2013 = PacemakerByHand("Pacemaker and DRBD, OpenStack HA guide 2013", OPTIONS, resources)
