"""The configurations that are compared. Each module names its source.

guide_2013          the OpenStack HA guide of 2012 and 2013
crmsh               Pacemaker and DRBD with documented defaults, and fencing
kolla               keepalived, HAProxy and Galera
quorate             Quorate itself, with DRBD and with Galera
pacemaker_by_hand   what the first two have in common
"""

from collections.abc import Mapping

from bench.failover.configuration import Configuration
from bench.failover.configurations.crmsh import CRMSH
from bench.failover.configurations.guide_2013 import GUIDE_2013
from bench.failover.configurations.kolla import KOLLA
from bench.failover.configurations.quorate import DRBD, DRBD_API, GALERA, GALERA_API

CONFIGURATIONS: Mapping[str, Configuration] = {
    "guide-2013": GUIDE_2013,
    "crmsh": CRMSH,
    "kolla": KOLLA,
    "quorate-drbd": DRBD,
    "quorate-galera": GALERA,
    "quorate-drbd-api": DRBD_API,
    "quorate-galera-api": GALERA_API,
}
"""By name, in the order of a round."""
