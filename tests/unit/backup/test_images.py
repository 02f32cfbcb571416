"""The images in a backup: a folder on a node, reached over a real sshd."""

import asyncio
import contextlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from tests.programs import need
from tests.unit.hosts.conftest import Sshd

from quorate.backup import images
from quorate.backup.failures import OverSsh
from quorate.backup.signed import Unusable, archive, keys
from quorate.backup.targets import Target
from quorate.errors import HostError
from quorate.hosts import Endpoint, Hosts
from quorate.node import program
from quorate.node.backups import stored_images
from quorate.node.backups.stored_images import Images, Store

FIRST, SECOND = "1b4e28ba-2fa1-11d2-883f-0016d3cca427", "6fa459ea-ee8a-3ca4-894e-db77e160355e"
LARGE = os.urandom(3 << 20)


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Where Glance would have its images, with two of them."""
    need("age", "sshd")
    (tmp_path / "node/images").mkdir(parents=True)
    (tmp_path / "node/images" / FIRST).write_bytes(LARGE)
    (tmp_path / "node/images" / SECOND).write_bytes(b"")
    (tmp_path / "node/images/lost+found").mkdir()
    return tmp_path / "node/images"


@contextlib.asynccontextmanager
async def store_of(sshd: Sshd, folder: Path, mount: str = "/") -> AsyncIterator[Store]:
    sshd.trust()
    async with Hosts([Endpoint("node", "node")], sshd.configure()) as hosts:
        yield Store(OverSsh(await hosts.host("node")), str(folder), mount)


async def saved(sshd: Sshd, folder: Path, target: Target, key: bytes, backup: str) -> tuple[Images, list[str]]:
    said: list[str] = []
    async with store_of(sshd, folder) as store:
        return await images.save(store, target, "lab", backup, key, said.append), said


async def restored(sshd: Sshd, folder: Path, target: Target, key: bytes, backup: str, name: str) -> None:
    listed = await stored_images.listed(archive(target, "lab", key), backup)
    assert listed
    async with store_of(sshd, folder) as store:
        await images.restore(store, target, "lab", name, listed[name], key)


def pruned(target: Target, key: bytes) -> int:
    """When all copies are old."""
    for each in (target.folder / "lab.images").iterdir():
        os.utime(each, (1e9, 1e9))
    return asyncio.run(stored_images.prune(archive(target, "lab", key)))


def test_deleted_images_come_back(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    first, said = asyncio.run(saved(sshd, folder, target, key, "1"))
    assert set(first) == {FIRST, SECOND}
    assert len(said) == 2
    second, said = asyncio.run(saved(sshd, folder, target, key, "2"))
    assert (second, said) == (first, []), "each image is copied once"
    for name in (FIRST, SECOND):
        (folder / name).unlink()
        asyncio.run(restored(sshd, folder, target, key, "2", name))
    assert (folder / FIRST).read_bytes() == LARGE
    assert sorted(each.name for each in folder.iterdir()) == [FIRST, SECOND, "lost+found"]


def test_the_latest_copy_of_each_wanted_image_is_found(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    both, _ = asyncio.run(saved(sshd, folder, target, key, "1"))
    (folder / SECOND).unlink()
    asyncio.run(saved(sshd, folder, target, key, "2"))
    (target.folder / "lab/3").mkdir()  # a backup by the schedule, without images
    assert asyncio.run(images.search(target, "lab", {FIRST, SECOND, "other"}, key)) == both
    assert asyncio.run(images.search(target, "lab", {SECOND}, key)) == {SECOND: both[SECOND]}


def test_an_image_that_was_being_uploaded_is_copied_again(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    first, _ = asyncio.run(saved(sshd, folder, target, key, "1"))
    (folder / SECOND).write_bytes(b"complete")
    os.utime(folder / SECOND, ns=(0, first[SECOND].time + 1))
    second, said = asyncio.run(saved(sshd, folder, target, key, "2"))
    assert second[SECOND].size == len(b"complete")
    assert len(said) == 1


def test_images_that_no_backup_needs_are_deleted(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    def copies() -> set[str]:
        return {each.name.partition(".")[0] for each in (target.folder / "lab.images").iterdir()}

    old, new, running = (datetime.now(UTC) - timedelta(days=days) for days in (9, 8, 1))
    old, new, running = (f"{each:%Y%m%dT%H%M%SZ}" for each in (old, new, running))
    both, _ = asyncio.run(saved(sshd, folder, target, key, old))
    (folder / SECOND).unlink()
    asyncio.run(saved(sshd, folder, target, key, new))
    (target.folder / f"lab.images/{SECOND}.1.age").touch()  # of a copy that was interrupted
    (target.folder / "lab" / running).mkdir()  # by the schedule
    assert asyncio.run(stored_images.prune(archive(target, "lab", key))) == 0, "a running backup may list it later"
    assert pruned(target, key) == 1
    assert copies() == set(both)

    shutil.rmtree(target.folder / "lab" / old)
    settings = target.folder / "lab" / running / "settings.json"
    settings.touch()  # another machine is copying images
    assert pruned(target, key) == 0
    settings.unlink()
    (target.folder / "lab" / running / "images.json").write_text("{}")
    with pytest.raises(Unusable):
        pruned(target, key)
    assert copies() == set(both)
    (target.folder / "lab" / running / "images.json").unlink()
    assert pruned(target, key) == 1
    assert copies() == {FIRST}
    (folder / FIRST).unlink()
    asyncio.run(restored(sshd, folder, target, key, new, FIRST))


def test_a_list_of_an_earlier_release(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    """Its files have no random part in their names."""
    asyncio.run(saved(sshd, folder, target, key, "1"))
    path = target.folder / "lab/1/images.json"
    content = keys(key).unseal(path.read_bytes(), "")
    for name, image in content["images"].items():
        path_of = target.folder / f"lab.images/{name}.{image['time']}"
        Path(f"{path_of}.{image.pop('copy')}.age").rename(f"{path_of}.age")
    path.write_bytes(keys(key).seal(content))
    assert asyncio.run(saved(sshd, folder, target, key, "2"))[1] == [], "nothing is copied again"
    assert pruned(target, key) == 0
    (folder / FIRST).unlink()
    asyncio.run(restored(sshd, folder, target, key, "2", FIRST))
    assert (folder / FIRST).read_bytes() == LARGE


def test_a_damaged_copy_is_not_restored(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    asyncio.run(saved(sshd, folder, target, key, "1"))
    (copy,) = (target.folder / "lab.images").glob(f"{FIRST}*")
    data = copy.read_bytes()
    (folder / FIRST).unlink()
    for damaged in (data[:-1], data[:-1] + bytes([data[-1] ^ 1]), None):
        copy.unlink()
        if damaged is not None:
            copy.write_bytes(damaged)
        with pytest.raises(Unusable, match="missing or damaged"):
            asyncio.run(restored(sshd, folder, target, key, "1", FIRST))
        assert not (folder / FIRST).exists()


def test_images_that_are_not_mounted(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    async def look(save: bool = False) -> object:
        async with store_of(sshd, folder, mount=str(folder)) as store:
            return await (images.save(store, target, "lab", "1", key, print) if save else store.images())

    assert asyncio.run(look()) is None

    async def search() -> None:
        async with Hosts([Endpoint("node", "node")], sshd.configure()) as hosts:
            await images.find(hosts, ["node"], str(folder.parent))

    with pytest.raises(HostError, match="isn't mounted on any reachable host"):
        asyncio.run(search())
    with pytest.raises(HostError, match="no longer mounted"):
        asyncio.run(look(save=True))


def test_a_list_that_was_changed_or_half_replaced(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    both, _ = asyncio.run(saved(sshd, folder, target, key, "1"))
    path = (target.folder / "lab/1/images.json").rename(target.folder / "lab/1/images-scheduled.json.partial")
    assert asyncio.run(images.search(target, "lab", both, key)) == both
    assert pruned(target, key) == 0
    path.write_text(path.read_text().replace(both[FIRST].sha256, "0" * 64))
    path.rename(path.with_suffix(""))
    assert asyncio.run(images.search(target, "lab", both, key)) == {}


def test_an_interrupted_backup_has_listed_its_copies(sshd: Sshd, folder: Path, target: Target, key: bytes) -> None:
    def interrupt(_line: str) -> None:
        raise InterruptedError

    async def save() -> None:
        async with store_of(sshd, folder) as store:
            await images.save(store, target, "lab", "1", key, interrupt)

    with pytest.raises(InterruptedError):
        asyncio.run(save())
    assert len(asyncio.run(saved(sshd, folder, target, key, "2"))[1]) == 1, "only the other one is copied"


def test_the_list_needs_no_other_program(folder: Path) -> None:
    """Otherwise a host without age counts as one that doesn't have the images."""
    request = json.dumps({"do": "list", "folder": str(folder), "mount": "/"})
    command = [sys.executable, "-c", program("backups/images")]
    done = subprocess.run(command, input=f"{request}\n", env={"PATH": ""}, capture_output=True, text=True, check=True)
    assert json.loads(done.stdout).keys() == {FIRST, SECOND}
