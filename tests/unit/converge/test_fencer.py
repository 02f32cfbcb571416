"""Each fencer must know the devices of all other nodes."""

import dataclasses

import pytest

from quorate.hosts.facts import CommandOutput
from quorate.steps.pacemaker.fencer import RegisterFenceDevices

from .settled import DESIGN, MONITOR, settled

STARTED = '<resource id="fence-ctl2" role="Started"/>'
STOPPED = '<resource id="fence-ctl3" role="Stopped"/>'
DISABLED = '<resource id="fence-ctl3" role="Stopped" target_role="Stopped"/>'
BAN = '<ban id="cli-ban-fence-ctl3-on-ctl1" resource="fence-ctl3" node="ctl1"/>'
ONE = CommandOutput(0, "fence-ctl2\n1 fence device found\n", "")


@pytest.mark.parametrize(
    ("device", "bans", "listed", "why"),
    [
        (STOPPED, "", ONE, "ctl1 lacks fence-ctl3"),
        (STOPPED, "", CommandOutput(0, "fence-ctl2\nfence-ctl3\n2 fence devices found\n", ""), None),
        (STOPPED, "", CommandOutput(102, "", "Could not connect to fencer"), None),
        (STOPPED, BAN, ONE, None),
        (DISABLED, "", ONE, None),
        ("", "", ONE, None),
    ],
    ids=["overlooked", "complete", "no answer", "banned", "disabled", "not configured yet"],
)
def test_only_an_overlooked_device_is_registered(device, bans, listed, why):
    monitor = MONITOR.replace("<resources/>", f"<resources>{STARTED}{device}</resources><bans>{bans}</bans>")
    outputs = {"crm_mon": CommandOutput(0, monitor, ""), "fencer": listed}
    view = {name: dataclasses.replace(state, outputs={}) for name, state in settled().items()}
    view["ctl1"] = dataclasses.replace(view["ctl1"], outputs=outputs)
    assert RegisterFenceDevices(DESIGN).differs(view) == why
