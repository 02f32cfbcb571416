"""The files of a saved lab. tests/lab/test_saved_lab.py starts one."""

import os
import shutil

import pytest

from quorate.cli.testing.lab import SAVED_STATE
from quorate.errors import InputError, LabError
from quorate.lab import Lab, Nodes
from quorate.lab.saved import FOLDER, SavedLab
from quorate.lab.software import Software
from quorate.site import Site
from quorate.site.lab_spec import spec_of


@pytest.fixture
def site(tmp_path, monkeypatch):
    """With a halted lab, saved as `one`."""
    monkeypatch.setattr(Lab, "halt", lambda _: None)  # it needs root
    (tmp_path / "a.yaml").write_text("cluster: a\nnodes: [n1, n2, n3]\nservices: {database: {replicated_by: galera}}\n")
    (tmp_path / "image").mkdir()
    site = Site.open(tmp_path / "a.yaml")
    site.secrets.create(["bmc-n1"])
    site.lab._save(spec_of(site, nodes=Nodes.CONTAINERS), Software(None, (), {"n1": tmp_path / "image"}))
    saved(site.lab).save(site.path)
    return site


def saved(lab, name="one"):
    return SavedLab(lab, name, SAVED_STATE)


def test_newer_secrets_are_set_aside(site):
    assert saved(site.lab).restore() is None
    before = site.secrets.path("bmc-n1").read_bytes()
    for name in ("bmc-n1", "bmc-n2"):
        site.secrets.replace(name, b"newer")
    aside = saved(site.lab).restore()
    assert {each.name: each.read_bytes() for each in site.folder.glob("secrets/*")} == {"bmc-n1": before}
    assert [each.read_bytes().strip() for each in aside.glob("secrets/*")] == [b"newer"] * 2
    private = (aside, saved(site.lab).folder, site.secrets.path("bmc-n1"))
    assert not any(each.stat().st_mode & 0o077 for each in private)


def test_it_is_restored_in_another_folder(site, tmp_path):
    shutil.move(site.folder / FOLDER, tmp_path / 'Büro "2"' / FOLDER)
    saved(lab := Lab(tmp_path / 'Büro "2"/lab')).restore()
    assert lab.spec.machine("n1").bmc.password_file == tmp_path / 'Büro "2"/secrets/bmc-n1'


def test_a_save_replaces_the_last_one_and_the_rest_of_an_interrupted_one(site):
    (site.folder / FOLDER / ".new/lab/half").mkdir(parents=True)
    (site.lab.folder / "second").touch()
    saved(site.lab).save(site.path)
    assert [each.name for each in (site.folder / FOLDER).iterdir()] == ["one"]
    assert {each.name for each in saved(site.lab).folder.glob("lab/*")} & {"half", "second"} == {"second"}


def test_another_build_of_its_image_is_refused(site, tmp_path):
    os.utime(tmp_path / "image", (1, 1))
    with pytest.raises(LabError, match="built again"):
        saved(site.lab).restore()
    assert site.lab.exists()


@pytest.mark.parametrize("name", ["two", "", "..", "../lab", ".new", "a/b"])
def test_a_wrong_name_is_bad_input(site, name):
    with pytest.raises(InputError):
        saved(site.lab, name).restore()
