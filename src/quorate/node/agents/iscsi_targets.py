#!/usr/bin/python3 -IS
"""Resource agent `ocf:quorate:iscsi-targets`: a volume group on a replicated device, and its iSCSI targets (LIO).

The kernel has the targets in memory, so each node must create them again. Cinder saves them after each change with
rtslib, in a folder that this agent mounts from a logical volume of the group. A start activates the group, mounts the
folder and lets rtslib restore the targets, with the same identifiers and passwords. A stop does the opposite.

rtslib writes the file in place, after it has written and flushed a copy with the suffix `.temp`. If the power is cut in
between, the copy is the complete one.
"""

import contextlib
import json
import os
import subprocess

from quorate.node.agents import ocf
from quorate.node.shared.waiting import polls, until

GROUP = ocf.Parameter("group", "", "The volume group")
VOLUME = ocf.Parameter("volume", "", "The logical volume with the saved targets")
DIRECTORY = ocf.Parameter("directory", "/etc/rtslib-fb-target", "The folder where rtslib saves the targets")

TARGETS = "/sys/kernel/config/target/iscsi"
"""The kernel's targets, a folder for each."""
DEVICES = "/dev/mapper"
MOUNTS = "/proc/self/mountinfo"
HINTS = "/run/lvm/hints"
CHANGING = 15
"""Seconds for which the saved targets may differ from the kernel's, because Cinder is changing them."""
PAUSE = 0.5


def start() -> int:
    """Activates the group, and restores its targets."""
    validate()
    if not is_mounted():
        # LVM remembers the devices with volume groups. This one had none that it could read before the promotion.
        with contextlib.suppress(FileNotFoundError):
            os.unlink(HINTS)
        # A single damaged volume is no reason to withhold the others.
        if problems := run("vgchange", "--activate", "y", GROUP.value, check=False):
            ocf.warn(problems)
        os.makedirs(DIRECTORY.value, exist_ok=True)
        device = f"/dev/{GROUP.value}/{VOLUME.value}"
        run("mount", "--types=ext4", "--options=noatime,sync", device, DIRECTORY.value)
    if not is_restored():
        # It skips a target that can't be restored, and names it.
        if problems := run("targetctl", "restore", saved_file()):
            ocf.warn(problems)
        if not is_restored():
            raise ocf.ActionFailed(f"targetctl restored none of the targets in {saved_file()}: {problems}")
    return ocf.SUCCESS


def stop() -> int:
    """Removes all targets, and deactivates the group."""
    if targets():
        run("targetctl", "clear")
    if is_mounted():
        run("umount", DIRECTORY.value)
    for _ in polls(ocf.patience(), PAUSE):  # a program that has just ended, or udev, may still have a volume open
        problem = run("vgchange", "--activate", "n", GROUP.value, check=False) if active_volumes() else ""
        if not active_volumes():
            return ocf.SUCCESS
    raise ocf.ActionFailed(f"volumes of {GROUP.value} are in use: {problem}")


def monitor() -> int:
    """Fails if the kernel has lost all targets, or if only a part of the resource is active."""
    if not is_mounted():
        if active := active_volumes():
            raise ocf.ActionFailed(f"{DIRECTORY.value} isn't mounted, but volumes are active: {' '.join(active)}")
        return ocf.NOT_RUNNING
    if not until(is_restored, CHANGING, PAUSE):
        raise ocf.ActionFailed(f"the kernel has none of the targets in {saved_file()}")
    return ocf.SUCCESS


def validate() -> int:
    """Fails if a parameter or a program is missing."""
    for parameter in (GROUP, VOLUME):
        if not parameter.value:
            raise ocf.ActionFailed(f"{parameter.name} is missing", ocf.ERR_CONFIGURED)
    folders = os.environ.get("PATH", os.defpath).split(":")
    for program in ("vgchange", "targetctl"):
        if not any(os.access(f"{folder}/{program}", os.X_OK) for folder in folders):
            raise ocf.ActionFailed(f"{program} isn't installed on this host", ocf.ERR_INSTALLED)
    return ocf.SUCCESS


def is_restored() -> bool:
    """Whether the kernel has any of the saved targets, or none is saved."""
    saved = saved_targets()
    return not saved or not saved.isdisjoint(targets())


def saved_file() -> str:
    """The file with the saved targets."""
    return f"{DIRECTORY.value}/saveconfig.json"


def saved_targets() -> "set[str]":
    """The names of the saved targets. An interrupted save is completed first, unless Cinder is saving now."""
    path = saved_file()
    found = read(path)
    if found is None and read(f"{path}.temp") is not None and not targets():
        os.replace(f"{path}.temp", path)
        found = read(path)
    return found or set()


def read(path: str) -> "set[str] | None":
    """The names of the targets in a file; None if it is missing or incomplete."""
    try:
        with open(path) as file:
            return {target["wwn"] for target in json.load(file)["targets"]}
    except (FileNotFoundError, ValueError):
        return None


def targets() -> "set[str]":
    """The names of the kernel's targets."""
    found = os.listdir(TARGETS) if os.path.isdir(TARGETS) else ()
    return {name for name in found if name.startswith(("iqn.", "naa.", "eui."))}


def active_volumes() -> "list[str]":
    """The active volumes of the group. LVM isn't asked: it would read from all disks, also from a frozen one."""
    prefix = GROUP.value.replace("-", "--") + "-"  # as the device mapper writes it
    found = os.listdir(DEVICES) if os.path.isdir(DEVICES) else ()
    return sorted(name for name in found if name.startswith(prefix) and not name.startswith(f"{prefix}-"))


def is_mounted() -> bool:
    """Whether the folder with the saved targets is mounted."""
    with open(MOUNTS) as file:
        return any(line.split()[4] == DIRECTORY.value for line in file)


def run(*command: str, check: bool = True) -> str:
    """Runs a program and returns what it reports. Its standard output isn't needed."""
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    )
    if check and done.returncode != 0:
        raise ocf.ActionFailed(f"{' '.join(command)}: {done.stderr.strip()}")
    return done.stderr.strip()


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "iscsi-targets",
        "Activates a volume group and its iSCSI targets\n"
        "Runs where the device of the volume group is primary. Restores the targets that Cinder has saved in a folder "
        "on the volume group, before their address moves to this node.",
        [GROUP, VOLUME, DIRECTORY],
        [
            ocf.Action("start", start, timeout=90),
            ocf.Action("stop", stop, timeout=90),
            ocf.Action("monitor", monitor, timeout=60, interval=20),
            ocf.Action("validate-all", validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
