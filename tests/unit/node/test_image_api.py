"""Glance gets requests only while its store is mounted. A stub stands for Glance."""

import importlib
import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

import pytest

MOUNTED = "/proc"
"""A file system that every host has mounted."""


class Glance:
    """A stub that counts how often its stores are opened."""

    CONF, RESERVED_STORES = object(), {"os_glance_tasks_store": "file"}

    def __init__(self) -> None:
        self.opened = 0

    def init_app(self) -> Callable[..., Iterable[bytes]]:
        return lambda _environ, start: (start("200 OK", []), [b"an image"])[1]

    def create_multi_stores(self, conf: object, reserved_stores: object) -> None:
        assert (conf, reserved_stores) == (self.CONF, self.RESERVED_STORES)
        self.opened += 1


@pytest.fixture
def glance() -> Glance:
    return Glance()


@pytest.fixture
def entry(monkeypatch: pytest.MonkeyPatch, glance: Glance) -> ModuleType:
    monkeypatch.setenv("QUORATE_IMAGE_STORE", MOUNTED)
    for name in ("glance", "glance.common", "glance.common.wsgi_app", "glance_store"):
        monkeypatch.setitem(sys.modules, name, glance)
    monkeypatch.setitem(sys.modules, "uwsgi", SimpleNamespace(chunked_read=print))  # type: ignore[arg-type]
    monkeypatch.delitem(sys.modules, "quorate.node.patches.launchers.image_api", raising=False)
    return importlib.import_module("quorate.node.patches.launchers.image_api")


def ask(entry: ModuleType, **environ: str) -> tuple[str, bytes]:
    said = SimpleNamespace(status="")

    def start(status: str, _headers: Any) -> None:
        said.status = status

    body = b"".join(entry.application(environ, start))
    return said.status, body


def test_it_answers_while_the_store_is_mounted_and_opens_it_once(entry: ModuleType, glance: Glance) -> None:
    assert glance.opened == 0, "not at the start, when the store may be on another host"
    assert ask(entry) == ("200 OK", b"an image")
    assert ask(entry) == ("200 OK", b"an image")
    assert glance.opened == 1


def test_a_store_is_opened_again_after_it_was_unmounted(
    entry: ModuleType, glance: Glance, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    ask(entry)
    (tmp_path / "images").mkdir()
    monkeypatch.setattr(entry, "STORE", str(tmp_path))  # a folder, with nothing mounted on it
    assert ask(entry) == ("503 Service Unavailable", b"The image store is not mounted on this node.\n")
    assert glance.opened == 1
    monkeypatch.setattr(entry, "STORE", MOUNTED)
    assert ask(entry)[0] == "200 OK"
    assert glance.opened == 2


def test_before_a_planned_move_only_the_balancers_check_fails(entry, monkeypatch, tmp_path):
    monkeypatch.setattr(entry, "LEAVING", str(tmp_path / "leaving"))
    balancer = {"HTTP_X_FORWARDED_PROTO": "https"}
    assert ask(entry, PATH_INFO="/healthcheck", **balancer)[0] == "200 OK"
    (tmp_path / "leaving").touch()
    assert ask(entry, PATH_INFO="/healthcheck", **balancer)[0] == "404 Not Found"
    assert ask(entry, PATH_INFO="/healthcheck")[0] == "200 OK"
    assert ask(entry, PATH_INFO="/v2/images", **balancer)[0] == "200 OK"


def test_a_store_elsewhere_needs_no_mount(entry: ModuleType, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(entry, "STORE", "")
    assert ask(entry) == ("200 OK", b"an image")


def test_only_the_mount_point_itself_counts(entry: ModuleType) -> None:
    assert entry.is_mounted("/proc")
    assert not entry.is_mounted("/proc/self")
    assert not entry.is_mounted("/pro")
    assert not entry.is_mounted("proc")
