"""The lock of a cluster, through a real sshd."""

import asyncio
import time

import pytest
from tests.ports import free_port

from quorate.errors import Refused
from quorate.hosts import Endpoint, Hosts, lease
from quorate.hosts.waiting import until

FIRST, SECOND = lease.Holder("a", "`quorate apply` of $USER; 'one'"), lease.Holder("b", "two")


@pytest.fixture
def run(sshd, tmp_path, monkeypatch):
    monkeypatch.setattr(lease, "FILE", str(tmp_path / "lease"))
    sshd.trust()
    config = tmp_path / "config"
    config.write_text(f"{sshd.configure().read_text()}Host off\n  HostName 127.0.0.1\n  Port {free_port()}\n")

    async def connected(work):
        async with Hosts([Endpoint(name, "127.0.0.1") for name in ("node", "off")], config) as hosts:
            await work(hosts)

    return lambda work: asyncio.run(connected(work))


async def gets(hosts, holder, names=("node",)):
    async with lease.held(hosts, names, holder, pytest.fail):
        return True


@pytest.mark.parametrize("names", [("node",), ("node", "off")])
def test_another_operator_is_refused_until_the_end(run, names):
    async def work(hosts):
        async with lease.held(hosts, names, FIRST, pytest.fail):
            for _ in range(2):  # a refusal releases nothing
                with pytest.raises(Refused) as refusal:
                    await gets(hosts, SECOND, names)
                assert FIRST.description in str(refusal.value)
        assert await gets(hosts, SECOND, names)

    run(work)


def test_the_lock_of_a_killed_command_expires_and_never_blocks_its_repetition(run, monkeypatch):
    async def work(hosts):
        async def is_free():
            return await lease._ask(hosts, "node", "take", SECOND) == ""

        await lease._ask(hosts, "node", "take", FIRST)
        assert not await is_free()
        assert await gets(hosts, FIRST)
        monkeypatch.setattr(lease, "LIFETIME", 3)
        await lease._ask(hosts, "node", "take", FIRST)
        assert await until(is_free, 30)

    run(work)


def test_a_holder_notices_that_it_has_lost_the_lock(run, tmp_path, monkeypatch):
    monkeypatch.setattr(lease, "LIFETIME", 8)

    async def work(hosts):
        lost = asyncio.get_running_loop().create_future()
        async with lease.held(hosts, ["node"], FIRST, lost.set_result):
            (tmp_path / "lease").write_text(f"b {time.time():.0f} two\n")
            assert await asyncio.wait_for(lost, 30) == "two"
        assert "two" in (tmp_path / "lease").read_text()

    run(work)
