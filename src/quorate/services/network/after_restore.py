"""Makes OVN, and Nova's copy of ports and floating IPs, agree with Neutron after a restore."""

from collections.abc import Iterator

from quorate import node
from quorate.services.blocks import node_programs
from quorate.services.compute.after_restore import SERVERS
from quorate.services.declaration import Command, Restored, Task
from quorate.services.network.chassis import METADATA

PORTS = ("neutron", "ports")
CONTROL = ("ovn-appctl", "--target=ovn-controller")


def tasks(restored: Restored) -> Iterator[Task]:
    """Compute nodes take the low Raft index of OVN on new controllers for stale data, and keep their last flows. They
    are reconnected when OVN has its content.
    """
    if PORTS in restored.tables:
        yield synchronise_ovn()
        if restored.compute_nodes:
            yield Task(
                "Connect compute nodes to OVN",
                (Command(("systemctl", "try-restart", METADATA)), Command((*CONTROL, "sb-cluster-state-reset"))),
                restored.compute_nodes,
                unless=(Command((*CONTROL, "connection-status")), "connected"),
                done="connects to OVN again",
            )
    if restored.servers and (PORTS in restored.tables or SERVERS in restored.tables):
        refresh = _as_neutron("tasks/network_caches", text="\n".join(restored.servers))
        yield Task("Refresh the addresses of servers in Nova", (refresh,))


def synchronise_ovn() -> Task:
    """Makes OVN's database equal to Neutron's."""
    return Task("Synchronise OVN", (_as_neutron("patches/launchers/ovn_sync", "--ovn-neutron_sync_mode", "repair"),))


def _as_neutron(program: str, *options: str, text: str = "") -> Command:
    user = node_programs.as_user("neutron")
    python = ("python3", "-P", "-c", "import sys; _, text, *sys.argv = sys.argv; exec(text)", node.program(program))
    return Command((program, "--config-file", "/etc/neutron/neutron.conf", *options), (*user, *python), text)
