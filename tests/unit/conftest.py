"""What the tests of several pure layers start from."""

import gc
import os
import signal
from collections.abc import Iterator
from datetime import timedelta
from ipaddress import IPv4Address, IPv4Interface, IPv4Network

import pytest
from hypothesis import HealthCheck, settings
from tests.programs import need

from quorate.cluster.filling import defaults
from quorate.cluster.filling.bmc import BMC_TIMEOUT, BMC_WAIT
from quorate.cluster.model import Bmc, Cluster, Database, Link, Network, Node, Objective, Services, Use

# Debian leaves these folders out of an ordinary user's path; crm_simulate, mariadbd and haproxy are there.
os.environ["PATH"] += ":/usr/sbin:/sbin"

# How long an example takes says more about the machine, and what else runs on it, than about the code.
settings.register_profile("quorate", deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("quorate")


# Each full garbage collection would examine thousands of tests and modules.
gc.set_threshold(50_000, 10, 10)


def pytest_collection_finish() -> None:
    gc.freeze()


def pytest_runtest_setup(item: pytest.Item) -> None:
    """`@pytest.mark.needs(PROGRAM, ...)`: checks for these programs before any fixture runs."""
    for marker in item.iter_markers("needs"):
        need(*marker.args)


@pytest.fixture(scope="session", autouse=True)
def own_temporary_folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """A MariaDB that starts deletes the temporary tables of all others in its folder, those of parallel tests too."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TMPDIR", str(tmp_path_factory.mktemp("tmp")))
        yield


@pytest.fixture(autouse=True)
def same_signals() -> Iterator[None]:
    """A command that runs in this process sets handlers, and in a background job it blocks SIGINT."""
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)}
    blocked = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    yield
    for number, handler in handlers.items():
        signal.signal(number, handler)
    signal.pthread_sigmask(signal.SIG_SETMASK, blocked)


@pytest.fixture
def cluster() -> Cluster:
    """Three nodes, two networks, and a database on two of the nodes."""
    networks = {
        "management": Network(
            name="management",
            cidr=IPv4Network("10.20.0.0/24"),
            uses=frozenset({Use.SSH, Use.RING, Use.API}),
        ),
        "storage": Network(
            name="storage", cidr=IPv4Network("10.22.0.0/24"), uses=frozenset({Use.RING, Use.REPLICATION})
        ),
    }
    nodes = {
        f"ctl{number}": Node(
            name=f"ctl{number}",
            links={
                name: Link(network=name, address=IPv4Interface((network.cidr[10 + number], network.cidr.prefixlen)))
                for name, network in networks.items()
            },
            bmc=Bmc(
                ipmi=IPv4Address(f"10.29.0.{10 + number}"),
                user="admin",
                timeout=BMC_TIMEOUT,
                wait=BMC_WAIT,
            ),
            data="/dev/disk/by-partlabel/quorate-data",
        )
        for number in (1, 2, 3)
    }
    database = Database(
        engine="mariadb",
        replicated_by="drbd",
        on=("ctl1", "ctl2"),
        size=1024**3,
        vip=IPv4Interface("10.20.0.20/24"),
        port=3306,
    )
    return Cluster(
        name="lab",
        nodes=nodes,
        networks=networks,
        token=defaults.TOKEN,
        disk_timeout=defaults.SHORTEST_DISK_TIMEOUT,
        services=Services(database=database),
        objectives={"database": Objective(downtime=timedelta(seconds=30), lost_writes=0)},
    )
