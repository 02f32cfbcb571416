"""A fault of a service's configuration: an invalid line prevents the service from starting.

Changed copies are bind-mounted over the files. Nothing on disk changes, so a restart of the node also heals the fault.
"""

import asyncio

from quorate.drill.faults import transient
from quorate.drill.faults.fault import DURATION, MARGIN, Fault, Tools
from quorate.drill.faults.targets import Target
from quorate.node.agents import ocf

TIMER = "configuration"

COPIES = "/run/quorate-drill"
SPOIL = f"""
mkdir -p -m 0700 {COPIES}
for file; do
    grep -qF " $file " /proc/self/mountinfo && continue
    copy=$(mktemp -p {COPIES})
    cp --preserve=mode,ownership -- "$file" "$copy"
    echo spoiled-by-a-drill >> "$copy"
    mount --bind -- "$copy" "$file"
done
"""
"""MariaDB, RabbitMQ, HAProxy, oslo.config and Python all reject this line."""
RESTORE = f"""
for file; do
    while grep -qF " $file " /proc/self/mountinfo; do umount -l -- "$file" || break; done
done
rm -rf {COPIES}
"""
"""The unmount is lazy, because a program may have the file open."""


async def _spoil(tools: Tools, target: Target) -> None:
    assert tools.commands and tools.processes
    commands, processes = tools.commands, tools.processes

    async def on(node: str) -> None:
        await commands.run_later(node, TIMER, DURATION + MARGIN, *_restore(target))
        await commands.run(node, "sh", "-ec", SPOIL, "sh", *target.configuration)
        await asyncio.gather(*(processes.signal(node, unit, "SIGKILL") for unit in target.units))

    await asyncio.gather(*(on(node) for node in target.nodes))


async def _heal(tools: Tools, target: Target) -> None:
    await transient.undo(tools, target, TIMER, *_restore(target))
    await transient.clear_failure_counts(tools, target)


def _restore(target: Target) -> tuple[str, ...]:
    return ("sh", "-c", RESTORE, "sh", *target.configuration)


BROKEN_CONFIGURATION = Fault(
    name="broken-configuration",
    needs=("commands", "processes"),
    description="the processes of {service} on {target} are killed, and an invalid line in its configuration prevents "
    "a restart",
    inject=_spoil,
    heal=_heal,
    targets_service=True,
    failed_operation=("start", ocf.ERR_GENERIC),
    service_needs="configuration",
    lasts=DURATION,
    safe=True,
    default_targets=("active:*",),
)

FAULTS = (BROKEN_CONFIGURATION,)
