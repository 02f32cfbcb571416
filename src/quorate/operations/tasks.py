"""Runs the tasks that services declare (`quorate.services.declaration`)."""

import asyncio
from dataclasses import replace

from quorate.design.model import Design
from quorate.hosts import CommandFailed, Host, Hosts
from quorate.hosts.turns import first_reachable
from quorate.progress import Say
from quorate.services.declaration import Command, Task

TIMEOUT = 3600.0
"""Seconds. OpenStack's tools compare every object."""


async def run(task: Task, hosts: Hosts, design: Design, service: str, say: Say) -> None:
    """Runs a task of this service, with the programs of its release. Raises HostError."""
    release = design.releases.get(service)
    inside = ("env", *release.variables) if release and release.variables else ()

    async def on(name: str) -> None:
        host = await hosts.host(name)
        if task.unless and await _output(host, task.unless[0], 60) == task.unless[1]:
            return
        for command in task.commands:
            await _output(host, replace(command, under=(*inside, *command.under)), TIMEOUT)
        if task.done:
            say(f"{name} {task.done}")

    await asyncio.gather(*map(on, task.hosts or [(await any_of(hosts, design, service)).name]))


async def _output(host: Host, command: Command, timeout: float) -> str:
    done = await host.run(*command.words, input=command.input, under=command.under, check=False, timeout=timeout)
    if done.status not in command.successes:
        raise CommandFailed(host.name, command.words, done.status, done.stdout, done.stderr)
    return done.stdout.strip()


async def any_of(hosts: Hosts, design: Design, service: str) -> Host:
    """The first reachable host of a service. Raises HostError."""
    return await first_reachable(hosts, design.services[service].hosts)
