"""Pacemaker and DRBD as they are documented today, with fencing by IPMI.

Sources:

- crmsh 5.0, `crm cluster init` (https://github.com/ClusterLabs/crmsh, crmsh/bootstrap.py): `op_defaults`,
  `rsc_defaults`, and the encryption of Corosync's links.
- The time-outs and intervals that each agent recommends in its metadata (`crm ra info ocf:heartbeat:mysql`).
- DRBD's user's guide, "Integrating DRBD with Pacemaker clusters": group, colocation and order.
- fence_ipmilan(8): a device for each node, which doesn't run on that node.

Choices, where the sources leave some:

- Corosync has its own defaults: `token` 3000 ms, and 650 ms more for the third node. crmsh's profile has 5000 ms
  (etc/profiles.yml), with which a lost node is noticed 4.4 s later.
- DRBD has no `fence-peer` handler. Debian 13's `crm-fence-peer.sh` doesn't understand Pacemaker 3 and waits for its
  time-out of 90 s in each failover.
- The monitor of `ocf:heartbeat:mysql` is the documented one. It only checks that the process exists.

The roles have the names of Pacemaker 3. The agent's metadata has the former ones.

The files are made from the templates in `bench/shared/templates/`.
"""

from bench.failover.configurations.pacemaker_by_hand import PacemakerByHand
from bench.shared.cluster_files import render

from quorate.site import Site

OPTIONS = (
    "crypto_cipher: aes256",
    "crypto_hash: sha256",
)
"""Of Corosync's `totem`."""


def resources(site: Site) -> str:
    """All resources."""
    return render("resources.crm", site)


CRMSH = PacemakerByHand(
    "Pacemaker and DRBD, documented defaults of 2026",
    OPTIONS,
    resources,
    fence_devices=("fence-ctl1", "fence-ctl2", "fence-ctl3"),
)
