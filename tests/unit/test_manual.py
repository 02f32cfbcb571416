"""The pages of the manual that list tests and modules agree with the repository."""

import re
import subprocess
import sys
from pathlib import Path

from quorate.cluster.loading import load

ROOT = Path(__file__).parents[2]
OPENSTACK = re.compile(r"import_module\(f?\"(nova|neutron|keystone|glance|cinder|heat|placement|oslo_\w+|uwsgi)\b")
ONLY_CALLERS = {"network_caches"}


def collected(marks):
    argv = [sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", marks, "-p", "no:cacheprovider", "tests/lab"]
    return re.findall(r"^tests/lab/(\w+)\.py::(\w+)", subprocess.check_output(argv, cwd=ROOT, text=True), re.MULTILINE)


def test_each_supported_feature_names_tests_that_run():
    tests = {"CI": collected("not long"), "long": collected("long")}
    rows = re.findall(r"^\|.*\| (CI|long) \| (.*) \|$", (ROOT / "docs/support.md").read_text(), re.MULTILINE)
    assert len(rows) > 30
    for runs, cell in rows:
        for file, *parts in (re.findall(r"`(\w+)`", each) for each in cell.split(";")):
            names = [name for module, name in tests[runs] if module == file]
            assert parts
            assert [part for part in parts if not any(part in name for name in names)] == [], f"{runs}: {file}"


def test_each_patch_of_openstack_is_listed():
    modules = {each.stem for each in (ROOT / "src/quorate/node").rglob("*.py") if OPENSTACK.search(each.read_text())}
    listed = re.findall(r"/(\w+)\.py\)", (ROOT / "docs/patches.md").read_text())
    assert modules - {*listed} == ONLY_CALLERS


def test_the_cluster_file_of_the_tutorial_loads():
    [text] = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/real-hosts.md").read_text(), re.DOTALL)
    assert list(load(text.encode(), "atlas.yaml").nodes) == ["ctl1", "ctl2", "ctl3"]
