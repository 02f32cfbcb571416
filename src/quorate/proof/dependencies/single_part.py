"""The reason and the fix of a finding `single-part`. Its general text is wrong for a site that has a second part."""

from quorate.cluster.facility import Kind
from quorate.cluster.model import Cluster
from quorate.proof.dependencies.topology_rules import RULES
from quorate.proof.dependencies.tree import FLOATING_IPS, NEW_SERVERS, Component, Tree
from quorate.proof.dependencies.why import Why

_DOWN = "The service is down until this part is repaired."
_GATEWAYS = "List them under `on` of the provider network, and under `gateways` if the file has this key."


def advice(cluster: Cluster, tree: Tree, part: Component, why: Why) -> tuple[str, str]:
    """Why this part has no working alternative, and what to do."""
    steps = {step.name: step for step in why.path()}
    if f"hosts of {FLOATING_IPS}" in steps:
        return _gateways(tree.active[FLOATING_IPS])
    if name := next((each for each in steps if each.startswith("uplinks ") and each in tree.codes), ""):
        return _gateways(tuple(each.split()[1] for each in tree.gates[name].children))
    if f"hosts of {NEW_SERVERS}" in steps:
        return f"{_DOWN} There is only one compute node.", "Add a compute node that doesn't depend on this part."
    needs = [step for name, step in steps.items() if name.startswith("need ")]
    for step in needs:
        if len(step.because) > 1:
            names = ", ".join(name for cause in step.because for name in _listed(tree, cause.name))
            return f"{_DOWN} The alternatives {names} fail together with it.", f"Make them independent of {part}."
    alike = [each.name for each in tree.parts.values() if each.kind is part.kind]
    for step in reversed(needs):
        children = tree.gates[step.name].children
        listed = [name for child in children if not child.startswith("need ") for name in _listed(tree, child)]
        if part.name in listed and len({*listed} & {*alike}) > 1:
            return (
                f"{_DOWN} By the cluster file, it needs all of {', '.join(listed)}, so none replaces another.",
                "If fewer are enough, write `any` or a lower number before `of`. Otherwise add a spare.",
            )
    down = tree.failing([part.name])
    others = [
        each.name for each in cluster.facility.of_kind(part.kind) if down.isdisjoint((each.name, f"up {each.name}"))
    ]
    others += [name for name in cluster.all_hosts if part.kind is Kind.NODE and name != part.name]
    if not others or part.kind in (Kind.PART, Kind.MACHINE):  # two of these may do different jobs
        return RULES["single-part"].why, RULES["single-part"].fix
    names = ", ".join(others[:3]) + (" and more" if others[3:] else "")
    if part.kind in (Kind.RACK, Kind.ZONE, Kind.SITE):
        return (
            f"{_DOWN} What it needs in {part} has no alternative in {names}.",
            f"Add such an alternative in another {part.kind}, or list an existing one in the dependency.",
        )
    return (
        f"{_DOWN} The site also has {names}, but not as an alternative here.",
        f"Connect what depends on {part.name} to another {part.kind} as well, and list both in the cluster file.",
    )


def _gateways(gateways: tuple[str, ...]) -> tuple[str, str]:
    if len(gateways) == 1:
        fix = "Make two controllers the gateways, or three hosts if one is a compute node."
        return f"{_DOWN} {gateways[0]} is the only gateway.", f"{fix} {_GATEWAYS}"
    return (
        "Two gateways aren't enough if one is a compute node. A gateway that reaches no other host of a router "
        "considers itself isolated, and doesn't take over.",
        f"Add a third gateway, or make only controllers the gateways. {_GATEWAYS}",
    )


def _listed(tree: Tree, gate: str) -> list[str]:
    """The names in a dependency, as in the cluster file."""
    word, _, name = gate.partition(" ")
    return [each for child in tree.gates[gate].children for each in _listed(tree, child)] if word == "need" else [name]
