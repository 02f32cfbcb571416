"""What release 0.1.0 had stays: its commands, codes and module names, and the files that it stored.

`released/` was written by that release: lists of its names, and the state folder of one cluster.
"""

import importlib
import json
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from pkgutil import resolve_name

import pytest
from typer.main import get_command

from quorate.cli.main import commands, main
from quorate.cluster.loading import load
from quorate.credentials.secrets import Secrets
from quorate.design import cib, work_out
from quorate.drill.faults import FAULTS
from quorate.drill.run import saved
from quorate.moved import MOVED, RENAMED, Finder
from quorate.proof.findings import all_rules
from quorate.proof.services import Service

RELEASED = Path(__file__).with_name("released")
MODULES = (RELEASED / "modules.txt").read_text().split()
"""Every module but the programs of `node/` that need a node around them."""
COMMANDS = json.loads((RELEASED / "commands.json").read_text())


def test_every_module_can_be_imported_by_its_old_name():
    program = "import importlib, sys\nfor name in sys.argv[1:]:\n    importlib.import_module(name)"
    subprocess.run([sys.executable, "-c", program, *MODULES], check=True)


@pytest.mark.parametrize(("old", "new"), [each for each in MOVED.items() if ".patches." not in each[1]])
def test_both_names_are_one_module(old, new):
    assert importlib.import_module(f"quorate.{old}") is importlib.import_module(f"quorate.{new}")


def test_patches_are_found_by_their_old_names():
    """To import them would need OpenStack."""
    old = [f"quorate.{old}" for old, new in MOVED.items() if ".patches." in new]
    assert all(find_spec(name).loader.get_code(name) for name in old)


@pytest.mark.parametrize(("old", "new"), [each for each in RENAMED.items() if ".patches." not in each[0]])
def test_both_names_are_one_object(old, new):
    path, _, name = old.rpartition(".")
    module = importlib.import_module(f"quorate.{path}")
    assert getattr(module, name) is getattr(module, new)
    assert not hasattr(module, "NOTHING")


def test_names_are_found_in_the_module_that_they_have_left():
    assert resolve_name("quorate.cli.site:Site") is resolve_name("quorate.site:Site")
    assert resolve_name("quorate.services.database:UNIT") == "mariadb.service"
    assert resolve_name("quorate.cli.backup_site:KEY") == "backup-key"


def test_no_other_package_gets_an_old_name():
    assert not Finder().find_spec("other.cli.ending", None)


def test_a_moved_module_still_runs_as_a_program():
    ran = subprocess.run(
        [sys.executable, "-m", "quorate.node.evidence"], input="", capture_output=True, text=True, check=False
    )
    assert "JSONDecodeError" in ran.stderr


def test_a_module_that_never_existed_is_not_found():
    with pytest.raises(ModuleNotFoundError, match=r"quorate\.proof\.nothing"):
        importlib.import_module("quorate.proof.nothing")


@pytest.mark.parametrize("command", COMMANDS)
def test_commands_accept_the_released_options(command):
    found = get_command(commands())
    for word in command.split():
        found = found.commands[word]
    names = {name for each in found.params for name in (*each.opts, *each.secondary_opts)}
    assert {each for each in COMMANDS[command] if each.startswith("-")} <= names
    arguments = [each.name.upper() for each in found.params if each.param_type_name == "argument"]
    assert len(arguments) >= len([each for each in COMMANDS[command] if not each.startswith("-")])


def test_findings_keep_their_codes_severities_and_subjects():
    now = {rule.code: [str(rule.severity), rule.subject] for rule in all_rules()}
    released = json.loads((RELEASED / "findings.json").read_text())
    assert {code: now.get(code) for code in released} == released


def test_faults_keep_their_names():
    assert set((RELEASED / "faults.txt").read_text().split()) <= FAULTS.keys()


@pytest.fixture
def site(tmp_path):
    """The cluster file of the release, and its state folder with the modes that it had."""
    shutil.copy(RELEASED / "atlas.yaml", tmp_path)
    state = shutil.copytree(RELEASED / "atlas-state", tmp_path / "atlas.quorate")
    for path in (state, *state.rglob("*")):
        path.chmod(0o700 if path.is_dir() else 0o600)
    return tmp_path / "atlas.yaml"


def test_secrets_are_taken_over(site, monkeypatch, capsys):
    folder = site.with_suffix(".quorate") / "secrets"
    before = {path.name: path.read_bytes() for path in folder.iterdir()}
    monkeypatch.setattr(sys, "argv", ["quorate", "init", "--file", str(site)])
    with pytest.raises(SystemExit) as ended:
        main()
    assert ended.value.code == 0, capsys.readouterr().err
    assert {path.name: path.read_bytes() for path in folder.iterdir()} == before
    assert all(Secrets(folder).read(name) for name in before)


def test_a_saved_drill_can_be_read(site):
    folder = site.with_suffix(".quorate") / "drills" / "20261217T120000Z-kill"
    drill = saved.read(folder)
    assert (drill.fault, drill.on, drill.target, drill.nodes) == ("kill", "active:database", "ctl1:database", ("ctl1",))
    assert work_out(saved.read_cluster(folder)) == work_out(load(site.read_bytes(), str(site)))


def test_renamed_functions_and_arguments_keep_their_old_names():
    assert cib.first is cib.initial
    old = Service("identity", ("keystone",), stands_on=("database",))
    assert old == Service("identity", ("keystone",), depends_on=("database",))
    assert old.stands_on == ("database",)
