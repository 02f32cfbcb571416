"""A release of tiny wheels in a folder, for the real uv."""

import zipfile

import pytest

from quorate.cluster.releases import RELEASES, Release
from quorate.environments import lock, projects, resolving


class Index:
    def __init__(self, folder):
        self.folder = folder
        folder.mkdir()

    def add(self, name, version, *needs, files=()):
        about = f"{name}-{version}.dist-info"
        needed = "".join(f"Requires-Dist: {each}\n" for each in needs)
        files = {
            f"{name}/__init__.py": f"VERSION = {version!r}",
            f"{name}/tests/__init__.py": "",
            f"{name}-{version}.data/data/etc/{name}/api-paste.ini": "",
            f"{about}/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n{needed}",
            f"{about}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
            f"{about}/entry_points.txt": f"[console_scripts]\n{name}-manage = {name}:main\n",
            **dict(files),
        }
        with zipfile.ZipFile(self.folder / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
            for path, text in files.items():
                wheel.writestr(path, text)
            wheel.writestr(f"{about}/RECORD", "".join(f"{each},,\n" for each in (*files, f"{about}/RECORD")))


@pytest.fixture
def index(tmp_path, monkeypatch):
    index = Index(tmp_path / "wheels")
    (tmp_path / "uv.toml").write_text("no-index = true")
    monkeypatch.setenv("UV_CONFIG_FILE", str(tmp_path / "uv.toml"))
    monkeypatch.setenv("UV_FIND_LINKS", str(index.folder))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "a cache"))
    index.add("login", "29.0.0", "library>=1; python_version >= '3.13'")
    index.add("ledger", "15.0.0")
    index.add("library", "1.0.0")
    return index


@pytest.fixture
def shipped(index, tmp_path, monkeypatch):
    release = Release("2026.1", str(tmp_path / "opt/2026.1"))
    monkeypatch.setitem(RELEASES, release.name, release)
    monkeypatch.setitem(projects.REQUIREMENTS, release, {"keystone": ("login~=29.0",), "placement": ("ledger~=15.0",)})
    locks = [lock.Lock(release, {})]
    for module in (lock, resolving):
        monkeypatch.setattr(module, "shipped", lambda _: locks[-1])
    locks.append(resolving.renew(locks[0]))
    return locks[-1]
