"""Small clusters in the notation of crmsh."""

import re
from datetime import date

from quorate.proof import services
from quorate.proof.check import Examined, examine
from quorate.proof.evidence import Documents, Evidence, Text, read
from quorate.proof.lint.run import lint

POWER = "primitive power stonith:fence_vmware_rest params pcmk_delay_max=5"
DEFAULTS = "rsc_defaults resource-stickiness=100 migration-threshold=3 failure-timeout=1h"
DATABASE = """primitive db pgsqlms op monitor interval=9s role=Promoted
clone dbs db meta promotable=true notify=true
primitive vip IPaddr2 params ip=192.0.2.9
"""
"""A replicated database and an address, without constraints."""


def written(text: str, nodes: int = 3, **documents) -> Evidence:
    """Adds nodes and monitors, and a fence device and defaults if the text has none."""
    lines = [f"node {number}: n{number} attributes rack=r{number}" for number in range(1, nodes + 1)]
    lines += [
        "op_defaults timeout=120s",
        "" if "stonith" in text else POWER,
        "" if "rsc_defaults" in text else DEFAULTS,
    ]
    lines += [re.sub(r"^primitive .*", r"\g<0> op monitor interval=10s", each.strip()) for each in text.splitlines()]
    evidence = read(Documents(cib=Text("crm.txt", "\n".join(lines)), **documents))
    assert not evidence.notes
    return evidence


def checked(evidence: Evidence) -> Examined:
    found = examine(evidence, services.of_cluster(evidence.pacemaker), today=date(2026, 1, 1))
    assert not found.incomplete
    return found


def codes(evidence: Evidence) -> set[str]:
    return {each.code for each in lint(evidence).findings}
