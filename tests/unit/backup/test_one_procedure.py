"""Rules that hold for `quorate backup` and for a schedule alike."""

import asyncio
import contextlib
import json
import shutil

import pytest
from tests.unit.backup.conftest import ROWS, scratch_of
from tests.unit.backup.test_images import FIRST, folder
from tests.unit.backup.test_replay import backed_up, copy
from tests.unit.backup.test_schedule import Node, site

from quorate.backup import catalogue, logs
from quorate.backup.opening import open_target
from quorate.backup.signed import Unusable, archive, keys
from quorate.errors import HostError
from quorate.node.backups import stored_images, verification
from quorate.node.backups.programs import Runner
from quorate.node.backups.signatures import Keys
from quorate.node.shared.errors import Failed

__all__ = ["folder", "site"]


def test_the_signature_of_earlier_releases():
    signature = "016589e81447c3ac4138aa058559166b37d5e90f210ac2796300bf61a0493953"
    text = json.dumps({"format": 1, "key": "age1", "time": 1.5, "signature": signature}).encode()
    assert Keys("age1", b"schedule").unseal(text, "") == {"time": 1.5}
    assert json.loads(Keys("age1", b"schedule").seal({"time": 1.5})) == json.loads(text)


def test_both_store_the_same_and_complete_each_other(tmp_path, site, sshd, server):
    target, key, vault = open_target(site), site.secrets.read("backup-key"), tmp_path / "vault/lab"
    own = asyncio.run(backed_up(sshd, server, target, key))
    node = Node(tmp_path / "a", site, server.socket)
    node.set(cluster="lab", every=-3600)
    assert node.tick() == ""
    scheduled = asyncio.run(catalogue.latest(target, "lab", key))
    files = [{each.name for each in (vault / made.name).iterdir()} for made in (own, scheduled)]
    assert files[0] == files[1] - {"verified.json"} == {"database.age", "logs.json", "backup.json"}
    asyncio.run(copy(sshd, server, target, scheduled, key))
    assert asyncio.run(logs.copied(target, own, key)).time > scheduled.time

    shutil.copytree(vault / own.name, vault / "20260701T000000Z")
    with pytest.raises(Unusable, match="belongs to another backup"):
        asyncio.run(catalogue.read(target, "lab", "20260701T000000Z", key))


def test_data_that_is_damaged_in_transfer_is_not_stored(folder, target, key):
    class Damaging(Runner):
        @contextlib.asynccontextmanager
        async def stream(self, *arguments):
            async with super().stream(*arguments) as running:
                read = running.read

                async def reversed_():
                    return (await read())[::-1]

                running.read = reversed_
                yield running

    store = stored_images.Store(Damaging(), str(folder), "/")
    with pytest.raises(Failed, match="damaged in transfer"):
        asyncio.run(stored_images.copy(archive(target, "lab", key), store, "1", {FIRST: 1}))
    assert asyncio.run(target.names("lab.images")) == []


def test_what_an_operator_s_verification_finds(sshd, server, target, key, monkeypatch):
    """Only `Unusable` is recorded as a damaged backup."""
    server.ask("CREATE TABLE glance.large (data BLOB) SELECT RANDOM_BYTES(1000) data FROM glance.seq_1_to_12000")
    made = asyncio.run(backed_up(sshd, server, target, key))
    data, description = (target.folder / made.path / name for name in ("database.age", "backup.json"))

    async def verify():
        async with scratch_of(sshd, server) as scratch:
            try:
                return await scratch.verify(target, made, key)
            finally:
                assert not await scratch.clear()

    good = data.read_bytes()
    data.write_bytes(good[:999] + bytes(9) + good[1008:])  # long before its end
    with pytest.raises(Unusable, match="its checksum is wrong"):
        asyncio.run(verify())
    data.write_bytes(good)
    assert asyncio.run(verify())["keystone"] == ROWS["keystone"]
    content = keys(key).unseal(description.read_bytes(), "")
    description.write_bytes(keys(key).seal(content | {"rows": {"keystone": {"user": 4}}}))
    with pytest.raises(Unusable, match=r"is damaged: keystone\.user has 3 rows instead of 4"):
        asyncio.run(verify())
    monkeypatch.setattr(verification, "RESERVE", 1)
    with pytest.raises(HostError, match="MiB must stay free"):
        asyncio.run(verify())
