"""The state of hosts that match the design. Tests change one detail of it."""

import dataclasses
import hashlib
from typing import Any

from lxml import etree

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.converge.plan import steps
from quorate.design import Design, cib, work_out
from quorate.hosts import CommandFailed, Result
from quorate.hosts.facts import (
    CommandOutput,
    DeviceState,
    DrbdState,
    FileState,
    HostState,
    LogicalVolume,
    Lvm,
    Release,
    SystemIds,
    UnitState,
    VolumeGroup,
)
from quorate.services.blocks import node_programs
from quorate.steps.host.files import write
from quorate.steps.step import Step, View
from quorate.steps.storage import devices, volumes

FILE = b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: {replicated_by: drbd, on: [ctl1, ctl2]}}\n"
CLUSTER: Cluster = load(FILE, "lab.yaml")
DESIGN: Design = work_out(CLUSTER)
DATA = CLUSTER.nodes["ctl1"].data
GIB = 1024**3

EMPTY_CIB = (
    '<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-3.9"><configuration>'
    "<crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>"
)
MONITOR = (
    '<pacemaker-result><summary><current_dc present="true" name="ctl2" with_quorum="true"/></summary><nodes>'
    + "".join(f'<node name="{name}" online="true" pending="false"/>' for name in DESIGN.hosts)
    + "</nodes><resources/></pacemaker-result>"
)
DONE = frozenset({volumes.OURS, volumes.ZEROED, volumes.METADATA, volumes.INITIALISED})


OWNERS = {volume.owner.partition(":")[0]: 830 for volume in DESIGN.volumes}


def secret(name: str) -> bytes:
    return f"the secret {name.removeprefix('other-')}".encode()


STEPS: tuple[Step, ...] = steps(DESIGN, secret)


def settled() -> dict[str, HostState]:
    return {name: _host(name) for name in DESIGN.hosts}


def _host(name: str) -> HostState:
    wanted = DESIGN.hosts[name]
    merged = cib.merge(etree.fromstring(EMPTY_CIB), DESIGN)
    files = {
        file.path: FileState(
            hashlib.sha256(write(name, file, secret).content).hexdigest(), file.mode, file.owner, file.group
        )
        for file in (*node_programs.package(), *wanted.files)
    }
    holds_data = any(name in volume.hosts for volume in DESIGN.volumes)
    return HostState(
        name,
        hostname=name,
        release=Release("debian", "13", "Debian GNU/Linux 13 (trixie)"),
        free={"/": 4 * GIB},
        packages=dict.fromkeys(wanted.packages, "1"),
        files=files,
        units={
            unit.name: UnitState(
                "loaded",
                "enabled" if unit.enabled else "disabled",
                "active" if unit.enabled else "inactive",
                False,
            )
            for unit in wanted.units
        },
        addresses={str(link.address.ip): True for link in CLUSTER.nodes[name].links.values()},
        modules={"drbd": True} if holds_data else {},
        devices={DATA: data_device(name)} if holds_data else {},
        lvm=lvm(name, DONE) if holds_data else Lvm(),
        drbd={0: DrbdState("Connected", "Secondary", "Primary", "UpToDate", "UpToDate", None, 0)} if holds_data else {},
        numbers=SystemIds(OWNERS, OWNERS) if holds_data else SystemIds(),
        outputs={
            "crm_mon": CommandOutput(0, MONITOR, ""),
            "cib": CommandOutput(0, etree.tostring(merged, encoding="unicode"), ""),
        },
    )


def data_device(host: str, **changes: Any) -> DeviceState:
    ours = {"TYPE": "LVM2_member", "UUID": devices.physical_uuid("lab", host)}
    device = DeviceState("/dev/sda4", True, 8 * GIB, signature=ours, holders=("dm-0",))
    return dataclasses.replace(device, **changes)


BLANK = DeviceState("/dev/sda4", True, 8 * GIB, blank=True)


def lvm(host: str, tags: frozenset[str] | None, size: int = 2 * GIB, group_tags: frozenset[str] | None = None) -> Lvm:
    """The host's LVM. `tags` are those of the database's logical volume; None: it doesn't exist."""
    found = {} if tags is None else {"database": LogicalVolume(size, tags, True)}
    ours = frozenset({devices.group_tag("lab")})
    group = VolumeGroup(ours if group_tags is None else group_tags, 6 * GIB, found)
    return Lvm({"quorate": group})


def spoilt(host: str, **changes: Any) -> dict[str, HostState]:
    """The converged state, with changes on one host."""
    view = settled()
    return {**view, host: dataclasses.replace(view[host], **changes)}


def bare(view: View | None = None) -> dict[str, HostState]:
    """Hosts with only Debian, sshd, python3 and a blank data disk."""
    return {
        name: HostState(
            name,
            hostname=name,
            release=state.release,
            free=state.free,
            addresses=state.addresses,
            modules=state.modules,
            devices=dict.fromkeys(state.devices, BLANK),
        )
        for name, state in (view or settled()).items()
    }


class Recorder:
    """Replaces a connected host and records its commands. The program `fails` fails."""

    def __init__(self, fails: str = "") -> None:
        self.ran: list[tuple[tuple[str, ...], object]] = []
        self.fails = fails

    async def host(self, name: str) -> "Recorder":
        self.ran.append(((name,), None))
        return self

    async def run(self, *argv: str, input: object = None, **_: object) -> Result:  # noqa: A002
        self.ran.append((argv, input))
        if argv[0] == self.fails:
            raise CommandFailed("ctl1", argv, 1, "", "")
        return Result(0, "", "", 0.0)
