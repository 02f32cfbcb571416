"""Fills in the defaults of a host's BMC and outlets."""

from datetime import timedelta
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from quorate.cluster.filling.worked import Worked
from quorate.cluster.findings import Path
from quorate.cluster.keys.schema_bmc import WrittenBmc, WrittenFenceDevice
from quorate.cluster.model import Bmc, FenceDevice

BMC_NETWORK = IPv4Network("10.29.0.0/24")
LAST_BMC = 127
"""The host number of the first compute node's BMC in the lab. The others count down."""
BMC_TIMEOUT, BMC_WAIT = timedelta(seconds=20), timedelta(seconds=2)
"""The defaults of fence_ipmilan."""


def default_address(number: int) -> IPv4Address:
    """The address of a BMC in the lab, by the number of its host."""
    return BMC_NETWORK.network_address + number


def work_out_bmc(worked: Worked, host: Path, number: int, written: WrittenBmc) -> Bmc:
    """The complete BMC. `number` is the host number of the default address."""
    path = (*host, "bmc")
    found = worked.given(path, written, "redfish", "port", "cipher", "privilege", "ca")
    if written.kind in ("ipmi", None):
        why = f"host number {number} on the BMC network {BMC_NETWORK}"
        found["ipmi"] = worked.choose((*path, "ipmi"), written.ipmi, default_address(number), why)
    if written.kind != "agent":
        found["user"] = worked.choose((*path, "user"), written.user, "admin", "the usual first account of a BMC")
    if written.kind == "redfish":
        found["verify"] = worked.choose((*path, "verify"), written.verify, True, "only the BMC may get its password")
    outlets = {}
    for name, body in (written.outlets or {}).items():
        worked.need((*path, "outlets", name, "agent"), body.agent, "", "For example `agent: fence_apc_snmp`.")
        outlets[name] = FenceDevice(**_device(worked, (*path, "outlets", name), body))
    return Bmc(**found, **_device(worked, path, written), outlets=outlets)


def _device(worked: Worked, path: Path, written: WrittenFenceDevice) -> dict[str, Any]:
    found = worked.given(path, written, "agent", "options")
    if written.agent:
        package = written.agent.replace("fence_", "fence-agents-", 1).replace("_", "-")
        found["package"] = worked.choose((*path, "package"), written.package, package, "named after the agent")
    return found | {
        "timeout": worked.choose((*path, "timeout"), written.timeout, BMC_TIMEOUT, "enough for a slow BMC"),
        "wait": worked.choose((*path, "wait"), written.wait, BMC_WAIT, "a BMC may report the old state for a moment"),
        **{key: value.need for key, value in worked.given(path, written, "via", "power").items()},
    }
