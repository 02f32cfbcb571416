"""Begins a new RabbitMQ cluster after a majority of the brokers has lost its data. Raft alone would wait for ever.

The new cluster is empty. OpenStack's services declare their queues again, and the accounts come from the brokers'
configuration. RabbitMQ can also force a last copy to continue alone, but only through internal functions that its
maintainers reserve for disasters (rabbitmq-server pull request 8322).
"""

import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass

from quorate.design.model import Design
from quorate.errors import HostError, Refused
from quorate.hosts import Host, Hosts
from quorate.hosts.waiting import Patience
from quorate.live import State, brokers, read
from quorate.live.state import Broker
from quorate.progress import Say
from quorate.services import messaging
from quorate.services.messaging import rabbitmq

LIMIT = 600.0
"""Seconds for the stop of all brokers, and again for their start. Pacemaker first ends the starts that it has begun."""
BAN_LIFETIME = "PT15M"
"""In ISO 8601. The bans of an interrupted recovery expire."""
ASIDE = f"{rabbitmq.DATA}/.before-recovery-"


@dataclass(frozen=True)
class Copies:
    """The brokers, while none runs."""

    brokers: Mapping[str, Broker]

    def choices(self) -> list[str]:
        """The hosts with data; or the choice of an interrupted recovery; or any host."""
        having = [host for host, each in self.brokers.items() if each.has_data]
        return having or [host for host, each in self.brokers.items() if each.begins] or list(self.brokers)[:1]

    def consequences(self, node: str) -> Iterator[str]:
        """What happens with this choice, as lines of text. Raises Refused."""
        if node not in (choices := self.choices()):
            raise Refused(f"{node} has no data of RabbitMQ", where="--from", todo=f"Name {' or '.join(choices)}.")
        for host, each in self.brokers.items():
            aside = f"has a copy, which can't continue alone. It is set aside as {ASIDE}TIME"
            yield f"  {host}: {aside if each.has_data else 'has no data'}."
        yield f"A new cluster begins on {node}, without queues. OpenStack's services create theirs again."
        yield "All waiting messages are lost. So are accounts and queues that you have added yourself."


def copies(design: Design, state: State) -> Copies:
    """The brokers' data. Raises Refused if a recovery isn't needed, or not safe. Pure."""
    found = state.broker_states
    for host in design.services[messaging.NAME].hosts:
        if host not in found:
            raise Refused(
                "the state of a broker is unknown, and it may have data",
                where=host,
                todo="Start that host. If it is lost for good, install it again and run `quorate apply`.",
            )
    if 2 * sum(each.has_data for each in found.values()) > len(found):
        raise Refused("there is nothing to decide: a majority of the brokers has the data")
    if not brokers.lack_a_majority(design, state):
        raise Refused(
            f"the broker runs on {' and '.join(host for host, each in found.items() if each.listens)}",
            means="The others may be joining it.",
            todo=f"If they don't, run `systemctl stop {rabbitmq.UNIT}` there. Pacemaker starts it again. Then repeat "
            "this command.",
        )
    return Copies(found)


async def begin(hosts: Hosts, design: Design, node: str, say: Say) -> None:
    """Stops all brokers, sets their data aside, and waits until they run as a new cluster. Raises HostError."""
    names, chosen = design.services[messaging.NAME].hosts, await hosts.host(node)
    clone = ("--resource", messaging.BROKERS)
    say("stopping the brokers")
    for name in names:
        await chosen.run("crm_resource", "--ban", *clone, "--node", name, "--lifetime", BAN_LIFETIME)
    await _until(hosts, design, "stop", _are_stopped)
    aside = ASIDE + time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    for name in names:
        await _set_aside(await hosts.host(name), aside)
    await chosen.put(rabbitmq.BEGINS, b"")
    await chosen.run("crm_resource", "--clear", *clone)
    await chosen.run("crm_resource", "--cleanup", *clone)  # without a majority, the last start has failed
    say(f"waiting until the others have joined {node}")
    await _until(hosts, design, "run", lambda state: sum(b.listens for b in state.broker_states.values()) == len(names))


async def _until(hosts: Hosts, design: Design, verb: str, is_done: Callable[[State], bool]) -> None:
    """Polls the state. Pacemaker may never be idle: without brokers or OVN, other services keep trying to start."""
    async for _ in Patience(LIMIT, 1):
        if is_done(await read(hosts, design)):
            return
    raise HostError(
        f"the brokers don't all {verb} within {LIMIT:g} s",
        todo="`quorate status` shows the reason. Afterwards, run the same command again.",
    )


def _are_stopped(state: State) -> bool:
    return state.dc is not None and not any(each.node for each in state.resources if each.id == messaging.BROKER)


async def _set_aside(host: Host, aside: str) -> None:
    """Prepares a stopped broker for a first start."""
    state = await host.run("systemctl", "show", "--property=ActiveState", "--value", rabbitmq.UNIT)
    if state.stdout.strip() not in ("inactive", "failed"):
        raise Refused(
            "the broker runs, although Pacemaker has stopped it",
            where=host.name,
            todo=f"Run `systemctl stop {rabbitmq.UNIT}` there, and then the same command again.",
        )
    if not (await host.run("test", "-e", rabbitmq.folder(host.name), check=False)).status:
        await host.run("mv", "--no-target-directory", rabbitmq.folder(host.name), aside)
    await host.run("rm", "--force", rabbitmq.BEGINS)
    await host.put(rabbitmq.FIRST_START, b"")
