"""The cluster file and the state folder in a backup."""

import asyncio
from pathlib import Path

import pytest

from quorate.backup import settings
from quorate.backup.settings import DATA
from quorate.backup.signed import Unusable
from quorate.backup.targets import Target
from quorate.credentials import age
from quorate.errors import InputError


@pytest.fixture
def site(tmp_path: Path) -> tuple[Path, Path]:
    """A cluster file with its state folder."""
    file, folder = tmp_path / "site/atlas.yaml", tmp_path / "site/atlas.quorate"
    for path, content in {
        file: "cluster: atlas  # Übung\n",
        folder / "secrets/sql-keystone": "very-secret",
        folder / "drills/20270201/report.html": "large",
        folder / "lab/ctl1/disk": "large",
        folder / "lab.new/ctl1/disk": "of an interrupted restore",
        folder / "saved-labs/before/lab/ctl1/disk": "large",
        folder / "backups/atlas/20270201T030000Z/database.age": "large",
        folder / "apply.lock": "",
    }.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content)
    (folder / "secrets/sql-keystone").chmod(0o600)
    (folder / "tls").mkdir()
    (tmp_path / "ca.pem").write_text("certificate")
    (folder / "tls/ca.pem").symlink_to(tmp_path / "ca.pem")
    return file, folder


def test_a_machine_without_the_files_gets_them_back(site: tuple[Path, Path], target: Target, tmp_path: Path) -> None:
    key = age.new()

    async def there_and_back() -> list[Path]:
        await settings.save(target, "atlas/20270201T030000Z", *site, {"cib.xml": "<cib/>"}, key)
        path = await settings.latest(target, "atlas")
        return await settings.restore(target, path, tmp_path / "new", key)

    top = asyncio.run(there_and_back())
    assert [each.name for each in top] == ["atlas.quorate", "atlas.running", "atlas.yaml"]
    new = tmp_path / "new"
    assert {str(path.relative_to(new)): path.read_text() for path in new.rglob("*") if path.is_file()} == {
        "atlas.yaml": "cluster: atlas  # Übung\n",
        "atlas.quorate/secrets/sql-keystone": "very-secret",
        "atlas.quorate/tls/ca.pem": "certificate",
        "atlas.running/cib.xml": "<cib/>",
    }
    assert (new / "atlas.quorate/secrets/sql-keystone").stat().st_mode & 0o777 == 0o600
    assert b"very-secret" not in (target.folder / "atlas/20270201T030000Z" / DATA).read_bytes()
    with pytest.raises(InputError, match="exists already"):
        asyncio.run(settings.restore(target, "atlas/20270201T030000Z", new, key))


def test_no_file_is_written_outside_the_folder(site: tuple[Path, Path], target: Target, tmp_path: Path) -> None:
    asyncio.run(settings.save(target, "atlas/one", *site, {"../../outside": "text"}, key := age.new()))
    with pytest.raises(Unusable, match="no file of the folder"):
        asyncio.run(settings.restore(target, "atlas/one", tmp_path / "new", key))
    assert not (tmp_path / "outside").exists()


def test_a_foreign_or_changed_archive_is_refused(site: tuple[Path, Path], target: Target, tmp_path: Path) -> None:
    key = age.new()
    with pytest.raises(Unusable, match="no backup of this cluster"):
        asyncio.run(settings.latest(target, "atlas"))
    asyncio.run(settings.save(target, "atlas/one", *site, {}, key))
    for wrong, path in ((age.new(), "atlas/one"), (key, "atlas/two")):
        with pytest.raises(Unusable):
            asyncio.run(settings.restore(target, path, tmp_path / "new", wrong))
    data = target.folder / "atlas/one" / DATA
    data.write_bytes(data.read_bytes()[:-1])
    with pytest.raises(Unusable, match="changed or damaged"):
        asyncio.run(settings.restore(target, "atlas/one", tmp_path / "new", key))
    assert not (tmp_path / "new").exists()


def test_a_scheduled_backup_has_the_settings_of_the_last_change(site: tuple[Path, Path], target: Target) -> None:
    for path in ("atlas.settings/1", "atlas/3", "atlas.settings/5"):
        asyncio.run(settings.save(target, path, *site, {}, age.new()))
    found = [asyncio.run(settings.latest(target, "atlas", until)) for until in ("2", "3", "4", "")]
    assert found == ["atlas.settings/1", "atlas/3", "atlas/3", "atlas.settings/5"]


def test_the_fingerprint_follows_what_a_new_machine_needs(site: tuple[Path, Path]) -> None:
    file, folder = site
    seen = {settings.fingerprint(file, folder, {})}
    (folder / "backup-verified.json").touch()
    assert settings.fingerprint(file, folder, {}) in seen
    for path in (file, folder / "secrets/sql-keystone", folder / "tls/ca.pem"):
        path.write_text("new")
        seen.add(settings.fingerprint(file, folder, {}))
    assert len({*seen, settings.fingerprint(file, folder, {"policy.yaml": b""})}) == 5
