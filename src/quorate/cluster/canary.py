"""The section `canary`: its keys, their defaults and their checks."""

from collections.abc import Iterator
from datetime import timedelta

from quorate.cluster.filling.worked import Worked
from quorate.cluster.findings import Problem
from quorate.cluster.keys.schema_base import Written
from quorate.cluster.keys.values import CloudName, Period
from quorate.cluster.model import Canary, Cluster

KEY = "canary"
EVERY, TIMEOUT = timedelta(minutes=15), timedelta(minutes=5)
NAMED = {"image": "a small public image", "flavor": "a small public flavor", "network": "an external network"}


class WrittenCanary(Written):
    """A server that an ordinary member starts and deletes on a schedule."""

    image: CloudName = None
    flavor: CloudName = None
    network: CloudName = None
    every: Period = None
    timeout: Period = None


def work_out_canary(worked: Worked, written: WrittenCanary | None) -> Canary | None:
    """The complete section."""
    if written is None:
        return None
    return Canary(
        every=worked.choose((KEY, "every"), written.every, EVERY, "about 100 servers a day"),
        timeout=worked.choose((KEY, "timeout"), written.timeout, TIMEOUT, "longer than the start of a small server"),
        **{
            key: worked.need((KEY, key), getattr(written, key), "", f"Write the name of {what}: `{key}: NAME`.")
            for key, what in NAMED.items()
        },
    )


def problems(cluster: Cluster) -> Iterator[Problem]:
    """What the cloud lacks for it."""
    needs = {
        "`compute-nodes`": cluster.compute_nodes,
        "the service `block-storage`": cluster.services.block_storage,
        "a provider network": cluster.services.network and cluster.services.network.provider_networks,
    }
    if cluster.canary and (lacking := " and ".join(what for what, has in needs.items() if not has)):
        means, todo = "It starts a server with a volume and a floating IP.", "Add that, or remove `canary`."
        yield Problem("bad-setting", (KEY,), f"the canary needs {lacking}", means, todo, at_key=True, whole=True)
