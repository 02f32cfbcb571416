"""The accounts of OpenStack's services in RabbitMQ.

A user of RabbitMQ has one password. So each password gets its own user, such as `nova-3f9a01c2`, and two of them
exist while it changes.

All share one virtual host, because processes with an old and a new account must reach each other. An account can't
read, bind or delete the queues of other services. It can send to any queue: oslo.messaging sends replies through the
default exchange, and RabbitMQ has one permission for all of that.
"""

import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass

from quorate.cluster.model import Cluster
from quorate.cluster.releases import EPOXY, GAZPACHO
from quorate.services.parts import Secret

TAG = "quorate"
"""Marks the users that `apply` may delete."""
HYPERVISOR = "hypervisor"
"""Stands for nova-compute, in place of a service's name."""
NOVA_COMPUTE = "nova-compute"
SERVICES = {
    "compute": ("nova", "nova", "{nodes}|conductor|scheduler"),
    "network": ("neutron", "neutron", "(q|neutron)-.*"),
    "block-storage": ("cinder", "openstack", "cinder-.*"),
    "orchestration": ("heat", "heat", "engine|engine_worker|heat-.*"),
}
"""Each with its project, its default exchange, and a pattern for its topics."""
NODE_TOPICS = {EPOXY: "compute", GAZPACHO: "compute(-alt)?"}
"""Those of nova-compute, by the release of Nova's controllers. No compute node has a later one."""
OF_TOPIC = "([.].*|_fanout.*)?"
"""The ends of the names that oslo.messaging makes from a topic."""


class Suffix(Secret):
    """The end of a user's name."""

    def spell(self, value: bytes) -> bytes:
        """The value as written into a file."""
        return hashlib.sha256(value).hexdigest()[:8].encode()


@dataclass(frozen=True)
class Account:
    """The users of one service."""

    prefix: str
    secret: str
    permitted: str
    """A pattern for the queues and exchanges that it may configure, write and read."""

    @property
    def accepted(self) -> tuple[str, str]:
        """The names of both passwords. They differ only during a rotation."""
        return self.secret, f"other-{self.secret}"

    def user(self, password: bytes) -> str:
        """The name of the user with this password."""
        return f"{self.prefix}-{Suffix(self.secret).spell(password).decode()}"

    def seed(self) -> Iterator[str | Secret]:
        """For rabbitmq.conf: the first broker of a new cluster creates these users."""
        for secret in self.accepted:
            values: dict[str, str | Secret] = {"password": Secret(secret), "tags": TAG, "vhost_pattern": "^/$"}
            for key, value in (values | dict.fromkeys(("configure", "write", "read"), self.permitted)).items():
                yield from (f"default_users.{self.prefix}-", Suffix(secret), f".{key} = ", value, "\n")


def of(cluster: Cluster) -> dict[str, Account]:
    """By service. On controllers, only other services' names are barred: a site's plugins have their own topics."""
    declared, found = cluster.services.declared(), {}
    nodes = NODE_TOPICS[cluster.release_of("compute")]
    names = {
        service: f"{exchange}|({topics.format(nodes=nodes)}){OF_TOPIC}|reply_.*:{project}-.*"
        for service, (project, exchange, topics) in SERVICES.items()
    }
    for service, (project, usual, _) in SERVICES.items():
        if service not in declared:
            continue
        own = declared[service].settings.get(f"{project}.conf", {}).get("DEFAULT", {})
        exchange = re.sub(r"[^\w-]", ".", str(own.get("control_exchange", usual)))
        others = "|".join(pattern for other, pattern in names.items() if other != service)
        found[service] = Account(project, f"messaging-{service}", f"^({exchange}$|(?!({others})$))")
        if service == "compute":
            needed = f"^({exchange}|amq[.]default|scheduler_fanout|{nodes}{OF_TOPIC}|reply_.*:nova-compute:.*)$"
            found[HYPERVISOR] = Account(NOVA_COMPUTE, f"messaging-{HYPERVISOR}", needed)
    return found
