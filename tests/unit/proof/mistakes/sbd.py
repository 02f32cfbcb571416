"""Mistakes in the SBD configuration: the rule that finds each, the cluster to change, and the change."""

from dataclasses import replace

from quorate.proof.evidence import Text

from ..known import Change, more
from .planting import prop, qdevice

WATCHDOG = prop("stonith-watchdog-timeout", "10s")
TWO_DISKS = (
    '<primitive id="sbd" class="stonith" type="fence_sbd"><instance_attributes id="sbd-p">'
    '<nvpair id="sbd-d" name="devices" value="/dev/disk/by-id/a,/dev/disk/by-id/b"/></instance_attributes></primitive>'
)

MISTAKES: list[tuple[str, str, Change | list[Change]]] = [
    ("watchdog-two-nodes", "two", prop("stonith-watchdog-timeout", "-1")),
    ("watchdog-missing", "three", [prop("stonith-watchdog-timeout", "10s"), prop("have-watchdog", "false")]),
    ("sbd-two-disks", "three", more("resources", TWO_DISKS)),
    ("watchdog-before-quorum", "three", [WATCHDOG, qdevice()]),
    ("sbd-resets-nothing", "three", [WATCHDOG, lambda known: replace(known, sbd=(Text("sbd", "SBD_PACEMAKER=no"),))]),
]
