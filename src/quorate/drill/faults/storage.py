"""Faults of storage: a full file system, or a faulty disk below DRBD on one node.

The device mapper puts the faulty disk below the logical volume that DRBD uses, and only there. Expected results:

- **Full file system:** both replicas are equally full, so a failover would not help. The service stays where it is,
  serves reads, and rejects writes until there is space.
- **Failing disk:** DRBD detaches it (`on-io-error detach`), and the service continues over the network without an
  error. Within a monitor's interval it moves to the node with the working disk, so that it needs one node only.
- **Hanging disk:** on the primary, `ocf:quorate:backing-disk` notices it, the node is fenced, and the other replica
  takes over. A standby's disk delays the primary's writes for ten seconds, until the primary drops it (`ko-count`).
- **Slow disk:** each commit waits for both disks and becomes as slow. No node is fenced.
- **Disk that loses acknowledged writes:** this shows when its node loses power. The other replica has all writes.
  After a restart the former primary becomes equal again: its activity log, already on disk, lists the blocks to
  synchronise. A standby has no such log while its peer is connected, so it returns with old blocks as UpToDate. Only a
  comparison finds them. So `lying-disk` on `standby:` is always `broken`, by `drbdadm verify`. `--all` leaves it out.
"""

import asyncio
from functools import partial

from quorate import node
from quorate.drill.faults import transient
from quorate.drill.faults.fault import DURATION, MARGIN, Fault, Fencing, Lost, Tools
from quorate.drill.faults.targets import Target

NO_DISKS = "containers have no disks, and write to the file system of this machine"
DELAY = 100
"""Milliseconds by which a slow disk delays each read, write and flush."""
LYING_TIME = 5.0
"""Seconds for which a disk drops acknowledged writes before its node loses power."""
ALWAYS_BAD = ("0", "1")
"""Seconds for which the device mapper's `flakey` target works, and then fails."""


def _timer(target: Target) -> str:
    """Each volume has its own timer. A second timer of the same name would replace the first."""
    assert target.volume
    return f"disk-{target.volume.name}"


def _program(*words: str) -> tuple[str, ...]:
    return ("python3", "-I", "-S", "-c", node.program("faults/disk"), *words)


async def _fill(tools: Tools, target: Target, command: str) -> None:
    assert tools.commands and target.volume
    folder = target.volume.mountpoint
    for each in target.volume.hosts:  # it may be mounted on the other node by then
        await tools.commands.run_later(each, _timer(target), DURATION + MARGIN, *_program("empty", folder))
    await transient.run(tools, target, *_program(command, folder))


async def _empty(tools: Tools, target: Target) -> None:
    assert tools.commands and target.volume
    for each in target.volume.hosts:
        await tools.commands.undo(each, _timer(target), *_program("empty", target.volume.mountpoint))


def _restore(target: Target) -> tuple[str, ...]:
    assert target.volume
    return _program("restore", target.volume.logical_volume, target.volume.name)


async def _change_disk(tools: Tools, target: Target, verb: str, *words: str) -> None:
    assert target.volume
    await transient.run(tools, target, *_program(verb, target.volume.logical_volume, *words))


async def _break_disk(tools: Tools, target: Target, words: tuple[str, ...]) -> None:
    assert tools.commands
    for each in target.nodes:
        await tools.commands.run_later(each, _timer(target), DURATION + MARGIN, *_restore(target))
    await _change_disk(tools, target, *words)


async def _repair_disk(tools: Tools, target: Target) -> None:
    await transient.undo(tools, target, _timer(target), *_restore(target))


async def _drop_writes(tools: Tools, target: Target) -> None:
    """Drops writes, then cuts the power. If that fails, the node resets itself, as its disk is no longer reliable."""
    assert tools.commands and tools.power
    for each in target.nodes:
        await tools.commands.run_later(each, _timer(target), 4 * LYING_TIME, "sh", "-c", "echo b > /proc/sysrq-trigger")
    await _change_disk(tools, target, "swap", "flakey", *ALWAYS_BAD, "1", "drop_writes")
    await asyncio.sleep(LYING_TIME)
    await asyncio.gather(*(tools.power.off(each) for each in target.nodes))


async def _restore_power(tools: Tools, target: Target) -> None:
    """The restarted node has its normal disk again, as LVM activates it. The dropped writes stay lost."""
    assert tools.power
    for each in target.nodes:
        if not await tools.power.is_on(each):
            await tools.power.on(each)


def _full_file_system(name: str, description: str, how: str) -> Fault:
    return Fault(
        name=name,
        needs_kernel=NO_DISKS,
        needs=("commands",),
        description=description,
        inject=partial(_fill, command=how),
        heal=_empty,
        targets_service=True,
        service_needs="volume",
        lasts=DURATION,
        visible_to_clients=True,
        default_targets=("active:*",),
    )


def _faulty_disk(
    name: str,
    description: str,
    *words: str,
    nothing_moves: bool = False,
    safe: bool = True,
    fencing: Fencing = Fencing.NONE,
) -> Fault:
    return Fault(
        name=name,
        needs_kernel=NO_DISKS,
        needs=("commands",),
        description=description,
        inject=partial(_break_disk, words=words),
        heal=_repair_disk,
        targets_service=True,
        service_needs="volume",
        lasts=DURATION,
        nothing_moves=nothing_moves,
        safe=safe,
        fencing=fencing,
        default_targets=("active:*", "standby:*"),
    )


FAULTS = (
    _full_file_system("disk-full", "the file system of {service} on {target} has no free block", "fill"),
    _full_file_system("inodes-full", "the file system of {service} on {target} has no free inode", "crowd"),
    _faulty_disk(
        "io-errors", "the disk below DRBD of {service} on {target} fails every other second", "swap", "flakey", "1", "1"
    ),
    _faulty_disk(
        "slow-disk",
        f"each read, write and flush on the disk of {{service}} on {{target}} takes {DELAY} ms longer",
        "swap",
        "delay",
        str(DELAY),
        nothing_moves=True,
    ),
    _faulty_disk("disk-gone", "the disk below DRBD of {service} on {target} fails for good", "swap", "error"),
    _faulty_disk(
        "disk-hangs",
        "disk requests of {service} on {target} neither end nor fail",
        "hang",
        safe=False,
        fencing=Fencing.ALLOWED,
    ),
    Fault(
        name="lying-disk",
        needs_kernel=NO_DISKS,
        needs=("commands", "power"),
        description=f"the disk of {{service}} on {{target}} drops acknowledged writes for {LYING_TIME:g} s; "
        "then a power cut",
        inject=_drop_writes,
        heal=_restore_power,
        targets_service=True,
        service_needs="volume",
        lost=Lost.TARGET,
        fencing=Fencing.REQUIRED,
        cuts_power=True,
        predicted=True,
        default_targets=("active:*",),
    ),
)
