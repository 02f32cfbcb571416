"""Fencing: an unresponsive node must be off before its resources start elsewhere."""

import re

from quorate.proof.evidence import Corosync, Evidence, Pacemaker
from quorate.proof.evidence.pacemaker import FOREVER, Primitive, is_true, score, seconds, value
from quorate.proof.lint.fence_devices import (
    FOR_TESTS,
    NEED_HELP,
    RESERVATIONS,
    WATCHDOG,
    WITHOUT_EFFECT,
    agent_name,
    devices,
    fencing_enabled,
    targets,
    time_limit,
    users,
)
from quorate.proof.lint.fencer import Fencer
from quorate.proof.lint.rule import ERROR, WARNING, Found, Hit, on_pacemaker, property_spot

_ONE_TARGET = re.compile(
    r"fence_(quorate|ipmilan|ilo\d*\w*|idrac|drac\d*|imm|redfish|rsa|rsb|ipdu)|external/(ipmi|riloe|drac5)"
)
"""Agents for the BMC of a single machine. They can't tell which node it is."""
USABLE = (
    "Give the node a device that cuts off its power or its disks, and allow that device on the other nodes. "
    "If the node has levels, all devices of one level must succeed without the node's help."
)
_SECRET = re.compile(r"(^|[_-])(passwd|password|passphrase|secret|token|api_key|auth_key)$")
_NOT_SECRET = re.compile(r"_script$|_file$|_path$")


@on_pacemaker("fencing-off", ERROR)
def fencing_is_enabled(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Fencing is enabled.

    An unresponsive node may still write to its disks. Without fencing, Pacemaker assumes that the node is dead and
    starts its services elsewhere. That leads to two primaries, and their data can't be merged.

    Fix: Configure a fence device for each node, then set `stonith-enabled=true`.
    """
    if not fencing_enabled(pacemaker):
        yield Hit(
            property_spot(pacemaker, "stonith-enabled"), "`stonith-enabled` is false, so Pacemaker never fences a node"
        )


@on_pacemaker("node-without-fencing", ERROR)
def every_node_can_be_fenced(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Every node has a fence device.

    If a node without a fence device stops responding, Pacemaker waits until it is fenced. That never happens, so the
    node's resources stay down although the other nodes are healthy.

    Fix: Add a fence device with the node's name in `pcmk_host_list`.
    """
    fencer = Fencer(pacemaker, evidence)
    for name in fencer.machines if fencing_enabled(pacemaker) else ():
        fencing = fencer.of(name)
        if fencing.works or any(agent_name(each) not in NEED_HELP for each in fencing.failed):
            continue  # wrong time-outs and settings of SBD have their own rules
        where = pacemaker.nodes[name].spot if name in pacemaker.nodes else pacemaker.spot
        if fencing.reason:
            yield Hit(where, f"{name} has no usable fence device: {fencing.reason}", USABLE)
        else:
            yield Hit(where, f"{name} has no usable fence device")


@on_pacemaker("fence-device-stopped", WARNING)
def no_device_is_disabled(pacemaker: Pacemaker, _: Evidence) -> Found:
    """No fence device is disabled.

    With `target-role=Stopped`, Pacemaker doesn't just stop the monitor of a fence device. It never uses the device.

    Fix: Run `crm resource start DEVICE` or `pcs stonith enable DEVICE`, or delete the device.
    """
    for primitive in pacemaker.primitives.values():
        if primitive.is_fencing and (value(primitive.options, "target-role") or "").lower() == "stopped":
            yield Hit(primitive.options["target-role"].spot, f"the fence device {primitive.id} is disabled")


@on_pacemaker("fence-for-show", ERROR)
def devices_can_fence_a_hung_node(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Every fence device cuts off a node's power or its access to the disks.

    Some agents are only for tests: `external/ssh`, `fence_dummy`, `null`, `meatware`. They need the help of the hung
    node or of an operator, or report success without any action. A node that hangs then leads to two primaries.
    `fence_kdump` needs a further level, and `fence_heuristics_ping` or `fence_compute` a further device in their level.

    Fix: Use the BMC (`fence_ipmilan`, `fence_redfish`), the PDU, the hypervisor, or SBD.
    """
    fencer = Fencer(pacemaker, evidence)
    hopeless = [each for each in map(fencer.of, fencer.machines) if not each.works]
    relied_on = {device.id for each in hopeless for device in (*each.by, *each.failed)}
    for device in devices(pacemaker):
        agent = agent_name(device)
        if agent in FOR_TESTS or (device.id in relied_on and agent in {*NEED_HELP, *WITHOUT_EFFECT}):
            yield Hit(device.spot, f"{device.id} uses {agent_name(device)}, which can't fence a hung node")


@on_pacemaker("fence-targets-unclear", WARNING)
def devices_name_their_target(pacemaker: Pacemaker, _: Evidence) -> Found:
    """A fence device for a single machine names its node.

    Agents for BMCs can't tell which node the BMC belongs to. Without `pcmk_host_list`, Pacemaker may use the device for
    any node. It then switches off the wrong machine, and the fencing counts as successful.

    Fix: Set `pcmk_host_list` to the node's name.
    """
    for device in devices(pacemaker):
        if targets(device) is None and _ONE_TARGET.fullmatch(agent_name(device)):
            yield Hit(device.spot, f"{device.id} ({agent_name(device)}) has no `pcmk_host_list`")


@on_pacemaker("fence-unknown-node", WARNING)
def devices_name_nodes(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Fence devices name only nodes of this cluster.

    If the name is misspelled, the intended node has no fence device.

    Fix: Write the name as `crm_node --list` prints it.
    """
    nodes = {*pacemaker.nodes, *evidence.nodes}
    for device in devices(pacemaker):
        for name in sorted((targets(device) or frozenset()) - nodes) if nodes else ():
            yield Hit(device.spot, f"{device.id} is configured for {name}, which isn't a node of this cluster")


@on_pacemaker("fence-same-address", ERROR)
def devices_are_different(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Every node is fenced through its own BMC.

    Two devices with the same address and no outlet (`plug`, `port`) switch off the same machine, whichever node is the
    target.

    Fix: Set `ip` of each device to the address of its own node's BMC.
    """
    seen: dict[str, Primitive] = {}
    for device in devices(pacemaker):
        address = (
            value(device.parameters, "ip", "ipaddr", "ipport") if _ONE_TARGET.fullmatch(agent_name(device)) else None
        )
        if not address or value(device.parameters, "plug", "port", "ipport", "systems_uri"):
            continue
        first = seen.setdefault(address, device)
        if first is not device and targets(first) != targets(device):
            yield Hit(device.spot, f"{device.id} and {first.id} have the same address, {address}")


@on_pacemaker("fenced-by-itself", WARNING)
def no_device_runs_on_its_target(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """No fence device runs on the node that it fences.

    On that node, the device's monitor tests a connection that fencing never uses. Whether the other nodes reach the BMC
    stays unknown until one of them has to fence the node.

    Fix: Add a location constraint with the score `-INFINITY` for the device on its own node. In crmsh: `location NAME
    DEVICE -inf: NODE`. In pcs: `pcs constraint location DEVICE avoids NODE`.
    """
    for device in devices(pacemaker):
        names = targets(device)
        if names is None or len(names) != 1 or device.within or agent_name(device) in (*RESERVATIONS, WATCHDOG):
            continue
        if names < users(pacemaker, device, evidence.nodes):
            yield Hit(device.spot, f"{device.id} may run on {min(names)}, the node that it fences")


@on_pacemaker("unfencing-impossible", ERROR)
def nodes_can_register_their_keys(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """With `fence_scsi` or `fence_mpath`, each node can unfence itself.

    A node registers its key on the shared disks before it starts resources. Pacemaker only does that for a device with
    `provides=unfencing`, and only on nodes that may use the device. A node without a key can't write, or fence others.

    Fix: Set the meta attribute `provides=unfencing` for the device.
    """
    for device in devices(pacemaker):
        if agent_name(device) not in RESERVATIONS:
            continue
        provides = pacemaker.meta(device.id, "provides") or value(device.parameters, "provides")
        is_required = any(pacemaker.meta(id_, "requires") == "unfencing" for id_ in pacemaker.primitives)
        if provides != "unfencing" and not is_required and not pacemaker.is_before_2:
            yield Hit(device.spot, f"{device.id} has no `provides=unfencing`")
        own = {*evidence.nodes}.intersection(targets(device) or ())
        for node in sorted(own - users(pacemaker, device, own)):
            todo = "Change the location constraints, so that each device may run on its own nodes."
            yield Hit(device.spot, f"{node} can't unfence itself: {device.id} may not run there", todo)


@on_pacemaker("fence-race", ERROR)
def two_nodes_do_not_fence_each_other(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """In a two-node cluster, one node is fenced later than the other.

    If the nodes lose contact, both keep quorum and fence each other at the same time. A single broken cable then takes
    down both nodes and all services.

    Fix: Set `priority-fencing-delay` (Pacemaker 2.0.4 and later), and a `priority` above 0 on the resource that must
    survive. Or set `pcmk_delay_base` on one fence device.
    """
    if (
        len(evidence.nodes) != 2
        or not fencing_enabled(pacemaker)
        or all(agent_name(device) in RESERVATIONS for device in devices(pacemaker))
        or (evidence.corosync and not _both_keep_quorum(evidence.corosync))
    ):
        return
    is_random = any(seconds(value(device.parameters, "pcmk_delay_max")) for device in devices(pacemaker))
    if is_random or len({_fixed_delay(pacemaker, node) for node in evidence.nodes}) > 1:
        return
    names = [*pacemaker.primitives, *pacemaker.holders]
    prioritised = any(score(pacemaker.meta(name, "priority")) > 0 for name in names)
    if not seconds(pacemaker.property("priority-fencing-delay")):
        yield Hit(property_spot(pacemaker, "priority-fencing-delay"), "both nodes have the same fencing delay")
    elif not prioritised:
        yield Hit(
            property_spot(pacemaker, "priority-fencing-delay"),
            "`priority-fencing-delay` has no effect, because no resource has a `priority` above 0",
            "Set `priority=1` on the resource that must survive, or as a resource default.",
        )


def _both_keep_quorum(conf: Corosync) -> bool:
    """Whether each of two separated nodes has quorum. A quorum device or `auto_tie_breaker` chooses one of them."""
    return not conf.has_device and not conf.quorum.number("auto_tie_breaker", 0)


def _fixed_delay(pacemaker: Pacemaker, node: str) -> float:
    """The fixed delay before a node is fenced, in seconds; random delays aren't included."""
    waits = 0.0
    for device in devices(pacemaker):
        if node in (targets(device) or {node}):
            base = value(device.parameters, "pcmk_delay_base") or ""
            # One delay for all targets, or `node:delay` for each.
            own = re.search(rf"(?:^|[\s;]){re.escape(node)}:([^\s;]+)", base)
            waits += seconds(own[1] if own else base) or 0.0
            waits += seconds(value(device.parameters, "delay")) or 0.0
    return waits


@on_pacemaker("fence-cycle", WARNING)
def power_is_switched_off_first(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Fencing switches a node off, checks that it is off, and then switches it on.

    With `method=cycle` the agent may report success before the node is off, or if it never was off (fence_ipmilan(8)).

    Fix: Set `method=onoff`, with `disable_timeout=false` from Pacemaker 2 on. Without the latter, the fencing of a node
    that stays off never ends.
    """
    for device in devices(pacemaker):
        if (pair := device.parameters.get("method")) and pair.value == "cycle":
            yield Hit(pair.spot, f"{device.id} has `method=cycle`")


@on_pacemaker("dead-node-not-fenced", ERROR)
def a_dead_machine_counts_as_fenced(pacemaker: Pacemaker, evidence: Evidence) -> Found:
    """Fencing succeeds even if the node can't be switched on again.

    To reboot a node, the agent switches it off, then on, and waits until it is on. Under Pacemaker 2.0 and later it
    waits without a limit, because `disable_timeout` is true there. When `pcmk_reboot_timeout` ends, the whole fencing
    counts as failed. A node with a dead power supply or mainboard never comes on. It is off, but its services don't
    start elsewhere.

    Fix: Set `disable_timeout=false`, and a `power_timeout` of a few seconds, well below `pcmk_reboot_timeout`. Or set
    `pcmk_reboot_action=off`; an operator must then switch on every fenced node.
    """
    if pacemaker.is_before_2:
        return
    fencer = Fencer(pacemaker, evidence)
    # Another level may follow. In a level of several devices, the fencer ignores a failed `on`.
    last = {name: [each.devices for each in fencer.levels(name)[-1:]] for name in fencer.machines}
    reboots = (pacemaker.property("stonith-action") or "reboot").lower() == "reboot"
    for device in devices(pacemaker) if reboots else ():
        if not (agent_name(device).startswith("fence_") and _ONE_TARGET.fullmatch(agent_name(device))):
            continue
        if (value(device.parameters, "pcmk_reboot_action") or "reboot") != "reboot":
            continue
        if value(device.parameters, "method") == "cycle":
            continue  # the agent doesn't check the power state
        if all(last.get(name, []) not in ([], [(device.id,)]) for name in targets(device) or [""]):
            continue
        limit = time_limit(pacemaker, device)
        power_timeout = seconds(value(device.parameters, "power_timeout") or "20") or FOREVER
        if is_true(value(device.parameters, "disable_timeout"), default=True):
            yield Hit(device.spot, f"{device.id} ({agent_name(device)}) waits without a limit for a node to switch on")
        elif power_timeout >= limit:
            yield Hit(
                device.spot,
                f"{device.id} waits {power_timeout:g} s for a node to switch on, but its time-out is {limit:g} s",
            )


@on_pacemaker("fence-level-unknown-device", ERROR)
def levels_name_devices(pacemaker: Pacemaker, _: Evidence) -> Found:
    """Every level of the fencing topology names existing fence devices.

    A level with a missing device always fails. If the node has no other level, it can't be fenced.

    Fix: Correct the device's name in the fencing topology, or delete the level.
    """
    for level in pacemaker.levels:
        for device in level.devices:
            found = pacemaker.primitives.get(device)
            if device != "watchdog" and not (found and found.is_fencing):
                yield Hit(
                    level.spot, f"the fencing level for {level.target} names {device}, which isn't a fence device"
                )


@on_pacemaker("startup-fencing-off", ERROR)
def unreachable_nodes_are_fenced(pacemaker: Pacemaker, _: Evidence) -> Found:
    """When the cluster starts, it fences nodes that it can't reach.

    With `startup-fencing=false`, the cluster assumes that an unreachable node runs nothing, and starts its resources
    elsewhere. They may then run twice.

    Fix: Delete `startup-fencing`. The default is true.
    """
    if not is_true(pacemaker.property("startup-fencing"), default=True):
        yield Hit(property_spot(pacemaker, "startup-fencing"), "`startup-fencing` is false")


@on_pacemaker("password-in-cib", WARNING)
def no_password_in_the_cib(pacemaker: Pacemaker, _: Evidence) -> Found:
    """The CIB has no passwords.

    All members of the group `haclient` can read the CIB, and `crm report` and backups contain it. Most agents also pass
    the password as an argument that every process on the host can see.

    Fix: Put the password into a file that only root can read. Set its name with `password_script` or the agent's own
    option.
    """
    for primitive in pacemaker.primitives.values():
        for name, pair in primitive.parameters.items():
            hidden = pair.value.startswith("lrm://") or not pair.value
            if _SECRET.search(name.lower()) and not _NOT_SECRET.search(name.lower()) and not hidden:
                yield Hit(pair.spot, f"`{name}` of {primitive.id} is a password in plain text")
