"""Fencing: one device for each node. It controls the node's BMC, and runs on the other nodes.

The agent is `fence_ipmilan`, except that a node counts as fenced as soon as it is off
(`quorate/node/agents/fence_quorate.sh`). So the long time-outs that slow BMCs need don't delay a failover.

`fence_ipmilan` passes a BMC's password to ipmitool as an argument, which every process on the host can read. So the
agent gets no password. It runs our `ipmitool`, which reads the password from a file
(`quorate/node/agents/ipmitool.sh`).
"""

from quorate import node
from quorate.cluster.model import Cluster, Node
from quorate.services.parts import File, Location, Operation, Part, Primitive, Secret

AGENT = "fence_quorate"
CALL = 3
"""Seconds that a slow BMC takes for one call of ipmitool. Most take less than one."""
IPMITOOL = "/usr/lib/quorate/ipmitool"
PASSWORDS = "/etc/quorate/bmc"


def secret(node: str) -> str:
    """The name of the secret with a node's BMC password."""
    return f"bmc-{node}"


def fencing(cluster: Cluster) -> Part:
    """A fence device for each node, and on every host the passwords of the other nodes' BMCs."""
    return Part(
        packages=dict.fromkeys(cluster.nodes, ("fence-agents-ipmilan", "ipmitool")),
        files={name: _files(name, cluster) for name in cluster.nodes},
        resources=tuple(_device(target) for target in cluster.nodes.values()),
        constraints=tuple(
            # A node that hangs can't fence itself, and a healthy one has no need to.
            Location(f"{device_id(name)}-not-on-{name}", device_id(name), name, "-INFINITY")
            for name in cluster.nodes
        ),
    )


def device_id(target: str) -> str:
    """The id of a node's fence device."""
    return f"fence-{target}"


def _device(target: Node) -> Primitive:
    """The fence device of a node. Its time-outs follow from those of the BMC.

    `power_timeout` is two limits at once (fencing.py): the seconds for each call of ipmitool, and the number of checks
    for "off", a second apart. `power_wait` passes before the first check.
    """
    timeout, wait = (int(time.total_seconds()) for time in (target.bmc.timeout, target.bmc.wait))
    switching = CALL + wait + timeout * (1 + CALL)
    return Primitive(
        device_id(target.name),
        f"stonith:{AGENT}",
        parameters={
            "pcmk_host_list": target.name,
            "ip": str(target.bmc.ipmi),
            "username": target.bmc.user,
            "lanplus": "1",
            **({"cipher": str(target.bmc.cipher)} if target.bmc.cipher else {}),
            # With `cycle` the agent may report success before the node is off (its documentation).
            "method": "onoff",
            "ipmitool_path": IPMITOOL,
            "power_wait": str(wait),
            # Under Pacemaker the agent ignores `power_timeout` by default (fencing.py, `--disable-timeout`). It would
            # then check forever whether a node with a dead power supply is on.
            "disable_timeout": "false",
            "power_timeout": str(timeout),
            "pcmk_reboot_timeout": str(switching),
            "pcmk_off_timeout": str(switching),
            "pcmk_monitor_timeout": str(timeout + 10),
            "pcmk_status_timeout": str(timeout + 10),
        },
        operations=(
            Operation("start", timeout=timeout + 10),
            Operation("monitor", timeout=timeout + 10, interval=60),
        ),
        # If a BMC is unreachable for longer than a start takes, its device stops on all nodes, and a stopped device
        # can't fence. So Pacemaker retries after this time, not after the five minutes of other resources.
        meta={"failure-timeout": "40s"},
    )


def _files(host: str, cluster: Cluster) -> tuple[File, ...]:
    passwords = tuple(
        File(f"{PASSWORDS}/{other.bmc.ipmi}", (Secret(secret(other.name)), "\n"), mode=0o600)
        for other in cluster.nodes.values()
        if other.name != host
    )
    programs = {IPMITOOL: "ipmitool.sh", f"/usr/sbin/{AGENT}": "fence_quorate.sh"}
    return (*(File(path, (node.source(f"agents/{name}"),), mode=0o755) for path, name in programs.items()), *passwords)
