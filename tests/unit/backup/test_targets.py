"""Targets that are full, or that hang."""

import asyncio
import os
import shutil
import subprocess

import pytest
from tests.programs import need

from quorate.backup.folders import Folder
from quorate.backup.targets import Stalled, Target, TargetFailed
from quorate.credentials import age


async def write(target: Target, path: str) -> None:
    await target.write(path, b"content")


def test_a_file_appears_complete(target: Target) -> None:
    asyncio.run(write(target, "lab/1/data"))
    assert asyncio.run(target.names("lab/1")) == ["data"]
    assert asyncio.run(target.read("lab/1/data")) == b"content"


def test_a_full_disk(target: Target) -> None:
    (target.folder / "lab/1").mkdir(parents=True)
    (target.folder / "lab/1/data.partial").symlink_to("/dev/full")
    with pytest.raises(TargetFailed, match="No space left on device"):
        asyncio.run(write(target, "lab/1/data"))
    assert asyncio.run(target.names("lab")) == []


def test_a_target_that_hangs(target: Target) -> None:
    (target.folder / "lab/1").mkdir(parents=True)
    pipe = target.folder / "lab/1/data.partial"
    os.mkfifo(pipe)  # opening it waits for a reader
    with pytest.raises(Stalled, match="hasn't answered for"):
        asyncio.run(write(Folder(target.folder, patience=0.1), "lab/1/data"))
    os.close(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK))  # ends the waiting thread


def test_age_accepts_the_keys() -> None:
    need("age")
    secret = age.new()
    told = subprocess.run([str(shutil.which("age-keygen")), "-y"], input=secret, capture_output=True, check=True).stdout
    assert age.public(secret) == told.decode().strip()
    with pytest.raises(ValueError, match="checksum"):
        age.public(secret[:-9] + (b"QQQQQQQQQ" if not secret.endswith(b"Q" * 9) else b"P" * 9))
