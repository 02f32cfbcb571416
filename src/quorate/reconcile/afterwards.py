"""What must follow the exchange of databases. Each step is idempotent."""

from collections import defaultdict
from collections.abc import Awaitable, Callable
from functools import partial

from quorate.converge.apply import raise_any, run
from quorate.design.model import Design
from quorate.errors import QuorateError
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.operations import tasks
from quorate.progress import Progress, Say
from quorate.reconcile import restored_accounts
from quorate.services import SERVICES
from quorate.services.declaration import Restored
from quorate.steps.data import caches, databases, identity, second_passwords


async def reconcile(
    hosts: Hosts, design: Design, secret: Callable[[str], bytes], restored: Restored, shown: Progress
) -> list[QuorateError]:
    """Makes the cloud agree with the restored tables. One failure doesn't stop the other steps. Returns all."""
    await caches.flush(hosts, design)
    steps: dict[str, Callable[[Say], Awaitable[None]]] = {}
    if "identity" in design.services and restored_accounts.TABLE in restored.tables:
        steps["Set the passwords of services"] = partial(set_passwords, hosts, design, secret)
    names = reversed([*design.services])  # networks before Placement: running servers need them
    due = [(task, name) for name in names for task in SERVICES[name].after_restore(restored)]
    for task, name in sorted(due, key=lambda each: each[0].is_last):
        steps[task.title] = partial(tasks.run, task, hosts, design, name)
    failures = []
    for title, step in steps.items():
        try:
            with shown.phase(title) as say:
                await step(say)
        except QuorateError as error:
            failures.append(error)
    return failures


async def set_passwords(hosts: Hosts, design: Design, secret: Callable[[str], bytes], say: Say) -> None:
    """Gives the accounts in Identity their current passwords and roles, as `apply` would. Makes no other change."""
    host = await tasks.any_of(hosts, design, "identity")
    schema = next(each for each in design.schemas if each.name == databases.IDENTITY)
    steps = (
        identity.bootstrap(host.name, schema, secret, design.region),
        identity.register(design.endpoints, design.accounts, (host.name,), secret, design.region),
    )
    requests = defaultdict(
        Request, databases.create(design.schemas, design.services["database"].hosts, secret).requests()
    )
    for each in steps:
        requests[host.name] |= each.requests()[host.name]
    answers = await inspect_hosts(hosts, requests)
    raise_any([answers[host.name]])  # others may be off
    view = states_of(answers)
    for step in (*steps, second_passwords.step(design, secret)):
        if step.differs(view):
            await run(step, hosts, view, say)
