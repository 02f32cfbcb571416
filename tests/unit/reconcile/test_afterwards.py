"""The tasks that services declare for the time after a restore."""

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from quorate.hosts import Result
from quorate.progress import Silent
from quorate.reconcile.afterwards import reconcile
from quorate.services.declaration import Restored
from quorate.site import Site

DESIGN = Site.open(Path(__file__).parents[3] / "examples/cloud-ceph.yaml").design
NOVA, NEUTRON = ("nova", "instances"), ("neutron", "ports")


def after(*tables, knows_all=True, failing=""):
    """The commands with their hosts, and the failures. cmp2 isn't connected to OVN."""
    commands = []

    async def host(name):
        async def run(*words, **_):
            if words[0] != "python3":
                commands.append(f"{name} {words[2] if words[0] in ('nova-manage', 'ovn-appctl') else words[0]}")
            return Result(int(words[0] == failing), "not connected" if name == "cmp2" else "connected\n", "", 0)

        return SimpleNamespace(name=name, run=run)

    restored = Restored(tables, ("cmp1", "cmp2"), ("server",), knows_all)
    return commands, asyncio.run(reconcile(SimpleNamespace(host=host), DESIGN, bytes, restored, Silent()))


def test_only_disconnected_compute_nodes_are_reset_and_only_after_ovn_has_its_content():
    assert after(NEUTRON)[0] == [
        "ctl1 patches/launchers/ovn_sync",
        "cmp1 connection-status",
        "cmp2 connection-status",
        "cmp2 systemctl",
        "cmp2 sb-cluster-state-reset",
        "ctl1 tasks/network_caches",
    ]


@pytest.mark.parametrize("knows_all", [True, False])
def test_allocations_stay_if_nova_may_lack_a_server(knows_all):
    assert ("ctl1 audit" in after(NOVA, knows_all=knows_all)[0]) == knows_all


def test_a_failure_stops_no_other_task():
    commands, failures = after(NOVA, NEUTRON, failing="tasks/network_caches")
    assert (commands[-1], len(failures)) == ("ctl1 heal_allocations", 1)


def test_other_tables_need_no_task():
    assert after(("heat", "stack")) == ([], [])
