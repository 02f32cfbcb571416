"""Refuses to switch a service to or from Ceph while it has data. Quorate moves none."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import ClassVar

from quorate.cluster.model import Cluster
from quorate.errors import Refused
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.node.shared.mariadb import CLIENT
from quorate.progress import Say
from quorate.services import block_storage, image
from quorate.services.compute import hypervisor
from quorate.steps.data.databases import sql_states, why_no_sql
from quorate.steps.host.files import WriteFile
from quorate.steps.step import Phase, Step, View


@dataclass(frozen=True)
class Store:
    """Where a service keeps its data."""

    use: str
    config: str
    """Empty for that of nova-compute."""
    in_ceph: str
    """Matches a line of `config` if the data is in any Ceph."""
    key: str
    """In the cluster file."""
    query: str = ""
    """Lists the data. Without it, libvirt does."""


STORES = (
    Store(
        "images",
        image.CONFIG,
        "^enabled_backends *=.*:rbd",
        "`store` of `image`",
        "SELECT id FROM glance.images WHERE NOT deleted AND size IS NOT NULL",
    ),
    Store(
        "volumes",
        block_storage.CONFIG,
        "^volume_driver *=.*RBDDriver",
        "`store` of `block-storage`",
        "SELECT id FROM cinder.volumes WHERE NOT deleted AND host IS NOT NULL",
    ),
    Store("servers", "", "^images_type *= *rbd", "`disks` of `compute`"),
)
OURS = "^# Written by Quorate"


@dataclass(frozen=True)
class KeepStore:
    """Verifies on one host that a new configuration leaves no data behind."""

    host: str
    store: Store
    file: WriteFile
    phase: ClassVar[Phase] = Phase.STORES

    @property
    def title(self) -> str:
        return f"verify that no {self.store.use} stay behind in another store"

    @property
    def _wants_ceph(self) -> bool:
        return bool(re.search(self.store.in_ceph, self.file.content.decode(errors="replace"), re.MULTILINE))

    def requests(self) -> Mapping[str, Request]:
        """The store in the service's present configuration."""
        return {self.host: Request(lines=frozenset((self.file.path, each) for each in (OURS, self.store.in_ceph)))}

    def is_new(self, view: View) -> bool:
        """Whether Quorate hasn't configured the service on this host yet."""
        return (self.file.path, OURS) not in view[self.host].lines

    def differs(self, view: View) -> str | None:
        """Due before the configuration names another store."""
        if self.is_new(view) or ((self.file.path, self.store.in_ceph) in view[self.host].lines) == self._wants_ceph:
            return None
        return "Ceph is new" if self._wants_ceph else "Ceph was in use"

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Raises Refused if the store has data or can't be asked."""
        host = await hosts.host(self.host)
        if not self.store.query:
            listed = await host.run("virsh", "--connect", "qemu:///system", "list", "--all", "--name")
        elif server := next(iter(sql_states(view)), None):
            listed = await (await hosts.host(server)).run(*CLIENT, f"--execute={self.store.query}")
        else:
            raise self._refusal(f"it may have {self.store.use}: {why_no_sql(view)}")
        if count := len(listed.stdout.split()):
            raise self._refusal(f"it has {self.store.use}: {count}")

    def _refusal(self, reason: str) -> Refused:
        return Refused(
            f"the store would change {'to' if self._wants_ceph else 'from'} Ceph, but {reason}",
            where=self.host,
            means="Quorate moves no data, so it would be out of reach. The service keeps its settings.",
            todo=f"Write the present {self.store.key} in the cluster file, or delete these {self.store.use} first.",
        )


def store_steps(cluster: Cluster, steps: Iterable[Step]) -> Iterator[KeepStore]:
    """A step for each configuration among these steps that names a store."""
    for step in steps:
        for store in STORES:
            if isinstance(step, WriteFile) and step.path == (store.config or hypervisor.config(step.host, cluster)):
                yield KeepStore(step.host, store, step)
