"""Checks that compare the values of BMCs and outlets with each other."""

import re
from collections.abc import Iterator
from ipaddress import IPv4Address

from quorate.cluster import evacuation
from quorate.cluster.findings import Path, Problem, quoted
from quorate.cluster.keys.schema import WrittenCluster
from quorate.cluster.keys.schema_bmc import KINDS, NAME, WrittenBmc, WrittenFenceDevice
from quorate.cluster.model import Bmc, Cluster, ComputeNode, FenceDevice, Node

_KEYS = {
    "ipmi": {"ipmi", "port", "user", "cipher", "privilege"},
    "redfish": {"redfish", "port", "user", "ca", "verify", "options"},
    "agent": {"agent", "package", "options"},
}
"""The keys that only some kinds of BMC have."""
_IPMILAN = re.compile(r"fence_(ipmilan(plus)?|idrac|ilo[345]|imm)")
"""Names of the same program."""
_SECRET = re.compile(r"pass(word|wd|phrase)$|secret|token$|community|(api|access)_?key$")
_PROTECTED = {
    r"action|method|missing_as_off|pcmk_\w+|quorate_\w+": "A node counts as fenced only when it is confirmed off.",
    r"power_timeout|power_wait|disable_timeout": "It follows from `timeout` and `wait`.",
    r"verbose\w*|debug\w*": "The agent would write secrets to a log.",
}
_OF_REDFISH = {r"ip|ipaddr|ipport|login|passwd|ssl\w*": "It follows from the other keys of `bmc`."}


def problems(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    """All problems of BMCs and outlets, except for addresses that hosts or services have too."""
    hosts = {("nodes", name, "bmc"): body.bmc for name, body in (written.nodes or {}).items()}
    yield from _every_node_can_be_fenced({path[1]: bmc for path, bmc in hosts.items()})
    hosts |= {("compute-nodes", name, "bmc"): body.bmc for name, body in written.compute_nodes.items()}
    for path, bmc in hosts.items():
        yield from _keys_fit(path, bmc)
        yield from _agent(path, bmc, _PROTECTED | _OF_REDFISH if bmc.redfish else _PROTECTED)
        for name, outlet in (bmc.outlets or {}).items():
            yield from _agent(at := (*path, "outlets", name), outlet, _PROTECTED)
            if not re.fullmatch(NAME, name):
                todo = "Use at most 40 lower-case letters, digits and `-`."
                yield Problem("bad-name", at, f"{quoted(name)} can't be the name of an outlet", todo=todo, at_key=True)
            elif (other := f"{path[1]}.{name}") in cluster.nodes or other in cluster.compute_nodes:
                what = f"this outlet and the BMC of {other} would have the same name in Pacemaker"
                yield Problem("bad-name", at, what, todo="Rename the outlet.", at_key=True)
    yield from _devices_differ(cluster)
    yield from evacuation.problems(cluster)
    for node in (cluster.all_hosts if cluster.evacuation else cluster.nodes).values():
        yield from _outlets_cut_all_power(node, cluster.place_of(node.name))


def own_address(bmc: Bmc) -> IPv4Address | None:
    """The address that nothing else in the cluster may have. With a port or options, several BMCs can share one."""
    return bmc.address if isinstance(bmc.address, IPv4Address) and not (bmc.port or bmc.options) else None


def _every_node_can_be_fenced(bmcs: dict[str, WrittenBmc]) -> Iterator[Problem]:
    for name, bmc in bmcs.items() if any(each.kind for each in bmcs.values()) else ():
        if not bmc.kind:
            yield Problem(
                "no-bmc",
                ("nodes", name, "bmc", "ipmi"),
                f"the BMC address of {name} is missing, but other nodes have one",
                "Without fencing, its services can't fail over. A default address could belong to another machine.",
                f"Write `bmc: {{ipmi: ADDRESS}}` or `bmc: {{redfish: ADDRESS}}` under {name}.",
                also=tuple(("nodes", name, "bmc", key) for key in KINDS),
            )


def _keys_fit(path: Path, bmc: WrittenBmc) -> Iterator[Problem]:
    kind, also = bmc.kind or "ipmi", tuple((*path, key) for key in KINDS)
    for key in sorted(bmc.model_fields_set - _KEYS[kind]):
        if kinds := " or ".join(f"`{each}`" for each, keys in _KEYS.items() if key in keys):
            todo = "Keep one of them." if key in KINDS else f"Remove it. It is a key of a BMC with {kinds}."
            what = f"a BMC with `{kind}` can't have `{key}`"
            yield Problem("unknown-key", (*path, key), what, todo=todo, also=also, at_key=True)
    if bmc.ca and bmc.verify is False:
        yield Problem("bad-setting", (*path, "ca"), "`ca` has no effect with `verify: false`", todo="Keep one of them.")


def _agent(path: Path, device: WrittenFenceDevice, protected: dict[str, str]) -> Iterator[Problem]:
    if _IPMILAN.fullmatch(device.agent or ""):
        what, means = f"{device.agent} passes its password as an argument", "Every process on a node could read it."
        yield Problem("bad-setting", (*path, "agent"), what, means, "Write `bmc: {ipmi: ADDRESS}`, which avoids that.")
    for name, value in (device.options or {}).items():
        at = (*path, "options", name)
        if not re.fullmatch(r"[a-z][a-zA-Z0-9_]{0,63}", name):
            todo = 'Write it as under "STDIN PARAMETERS" in the manual page of the agent, with `_` in place of `-`.'
            yield Problem("bad-setting", at, f"{quoted(name)} is not the name of an option", todo=todo, at_key=True)
        elif means := next((why for names, why in protected.items() if re.fullmatch(names, name)), ""):
            yield Problem("protected-setting", at, f"`{name}` can't be set here", means, "Remove it.", at_key=True)
        elif _SECRET.search(name.lower()) and not isinstance(value, dict):
            what = f"a cluster file must not contain secrets such as the value of `{name}`"
            todo = f"Write `{name}: {{secret: NAME}}`, and the value into the file `fence-NAME` of the secrets folder."
            yield Problem("secret-in-file", at, what, "It would also be in the CIB.", todo, at_key=True)
        elif isinstance(value, list) or not str(value).isprintable():
            yield Problem("bad-setting", at, "an option has one value, on one line", todo='Write a list as `"1,2"`.')


def _devices_differ(cluster: Cluster) -> Iterator[Problem]:
    devices: dict[Path, tuple[str, FenceDevice]] = {}
    for name, host in cluster.all_hosts.items():
        if host.bmc:
            path: Path = (*cluster.place_of(name), "bmc")
            devices |= {} if own_address(host.bmc) else {path: (f"the BMC of {name}", host.bmc)}
            for key, outlet in host.bmc.outlets.items():
                devices[(*path, "outlets", key)] = f"outlet {quoted(key)} of {name}", outlet
    seen: dict[object, Path] = {}
    for path, (name, device) in devices.items():
        options = frozenset((key, str(value)) for key, value in device.options.items() if not isinstance(value, dict))
        first = seen.setdefault((device.agent, device.address, getattr(device, "port", None), options), path)
        if first != path:
            what, means = f"{name} is the same as {devices[first][0]}", "Fencing could power off the wrong node."
            todo = "Give each its own address or `plug`."
            yield Problem("same-address", path, what, means, todo, also=(first,), whole=True, at_key=True)


def _outlets_cut_all_power(node: Node | ComputeNode, path: Path) -> Iterator[Problem]:
    if node.bmc and node.power and 0 < len(node.bmc.outlets) <= len({*node.power.of}) - node.power.count:
        yield Problem(
            "too-few-outlets",
            (*path, "bmc", "outlets"),
            f"{node.name} has more sources of `power` than outlets",
            "It would count as fenced while it still runs.",
            "List an outlet for each of its power supplies.",
            at_key=True,
        )
