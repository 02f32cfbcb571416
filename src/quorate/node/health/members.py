"""The conditions of the services in Nova and Cinder, and of the brokers. Pure.

`status` and the exporter ask the database and the brokers themselves, so these are never older than their answer.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping

from quorate.node.health.conditions import DEGRADED, DOWN, UNKNOWN, Condition

UP = "up"


def in_nova(names: Iterable[str], is_up: Mapping[str, bool] | None, mapped: Collection[str]) -> dict[str, str]:
    """The state of each compute node. `is_up` is None without an answer of the database."""
    if is_up is None:
        return dict.fromkeys(names, UNKNOWN)
    registered = {name: UP if each else DOWN for name, each in is_up.items() if name in mapped}
    return {name: registered.get(name, "not registered") for name in names}


def compute_nodes(states: Mapping[str, str], servers: Mapping[str, int]) -> Iterator[Condition]:
    """The owners of servers on a node that is down can't manage them, even if they run."""
    has_any = UP in states.values()
    for name, word in states.items():
        state = UNKNOWN if word == UNKNOWN else DOWN if servers.get(name) or not has_any else DEGRADED
        yield Condition("compute", "", name, *(() if word == UP else (state, f"compute node {name} is {word} in Nova")))


def cinder(programs: Iterable[str], reporting: Collection[str] | None) -> Iterator[Condition]:
    """A program whose driver fails keeps running, but stops its reports."""
    for name in programs:
        if reporting is None:
            yield Condition("cinder", name, "", UNKNOWN, "Cinder's services are unknown: the database doesn't answer.")
            continue
        needs = "the brokers" if name == "cinder-scheduler" else "its store"
        text = (
            f"{name} is down in Cinder: it is still starting, or can't use {needs}. "
            "`quorate logs block-storage` shows the reason."
        )
        yield Condition("cinder", name, "", *(() if name in reporting else (DOWN, text)))


def broker(host: str, listens: bool, members: Collection[str], wanted: int, leaderless: int = 0) -> Condition:
    """One of a cluster. `quorate.live.brokers` has the sentences."""
    if leaderless:
        return Condition("broker", "", host, DOWN)
    return Condition("broker", "", host, *(() if listens and len(members) >= wanted else (DEGRADED,)))
