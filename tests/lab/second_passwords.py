"""Runs in the lab's network: the services' accounts get a second password and lose it, while a client works."""

import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import openstack
import pytest
from keystoneauth1.exceptions import Unauthorized

from quorate.hosts.inspection import inspect_hosts, states_of
from quorate.site import Site
from quorate.steps.data import databases, second_passwords

site, other, ended = Site.open(Path(sys.argv[1])), os.urandom(16).hex(), threading.Event()
others = {f"other-{each.secret}": other.encode() for each in site.design.accounts}


async def converge(hosts, values) -> None:
    step = second_passwords.step(site.design, lambda name: values.get(name) or site.secret(name))
    requests = databases.create(site.design.schemas, site.design.services["database"].hosts, site.secret).requests()
    await step.do(hosts, states_of(await inspect_hosts(hosts, requests)), print)
    assert step.differs(states_of(await inspect_hosts(hosts, requests))) is None


def log_in() -> str:
    return openstack.connect(auth={"username": "nova-compute", "password": other, "project_name": "service"}).auth_token


def work() -> None:
    """With a new token, so that each service asks Identity. Nova asks Neutron with its own one."""
    cloud = openstack.connect()
    assert [*cloud.compute.servers()] and [*cloud.block_storage.volumes()] and [*cloud.image.images()]


def load() -> None:
    for _ in range(100):
        work()
        if ended.is_set():
            return


def status(token: str) -> int:
    placement = openstack.connect().placement
    return placement.get("/resource_providers", authenticated=False, headers={"X-Auth-Token": token}).status_code


with ThreadPoolExecutor() as pool:
    client = pool.submit(load)
    try:
        site.run(lambda hosts: converge(hosts, others))
        token = log_in()
        assert {status(token) for _ in range(3)} == {200}
    finally:
        site.run(lambda hosts: converge(hosts, {}))
        ended.set()
    client.result()
work()
assert {status(token) for _ in range(3)} == {401}
with pytest.raises(Unauthorized):
    log_in()
