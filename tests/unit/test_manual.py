"""The pages of the manual that list tests and modules agree with the repository."""

import re
from pathlib import Path

from tests.lab import ledger

from quorate.cli import reference
from quorate.cluster.loading import load

ROOT = Path(__file__).parents[2]
OPENSTACK = re.compile(
    r"(import_module|wraps|sets)\(\s*f?\"(nova|neutron|keystone|glance|cinder|heat|placement|octavia|oslo_\w+|uwsgi)\b"
)
UPDATE = "run `python -m tests.lab.ledger`"
ONLY_CALLERS = {"network_caches", "attachments", "copies", "in_nova", "move_steps", "moves"}
ONLY_CALLERS |= {"oslo_settings", "pool_filter"}


def test_each_supported_feature_names_tests_that_run():
    tests = ledger.tiers()
    rows = ledger.ROW.findall(ledger.SUPPORT.read_text())
    assert len(rows) > 30
    assert [(tier, cell) for tier, cell in rows if not all(ledger.named(cell, tests[tier]))] == []
    assert ledger.read().keys() <= {*tests["CI"], *tests["long"]}, UPDATE


def test_no_feature_names_a_test_without_a_pass():
    text = ledger.SUPPORT.read_text()
    assert text == ledger.support(text, ledger.read(), ledger.tiers()), UPDATE


def test_each_patch_of_openstack_is_listed():
    modules = {each.stem for each in (ROOT / "src/quorate/node").rglob("*.py") if OPENSTACK.search(each.read_text())}
    listed = re.findall(r"/(\w+)\.py\)", (ROOT / "docs/patches.md").read_text())
    assert modules - {*listed} == ONLY_CALLERS


def test_the_cluster_file_of_the_tutorial_loads():
    [text] = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/real-hosts.md").read_text(), re.DOTALL)
    assert list(load(text.encode(), "atlas.yaml").nodes) == ["ctl1", "ctl2", "ctl3"]


def test_the_reference_has_the_help_of_all_commands():
    assert (ROOT / "docs/commands.md").read_text() == reference.page(), "its first lines have the command to run"


def test_each_claim_about_security_names_a_test():
    _, _, *rows = re.findall(r"(?m)^\|.*\|(.*)\|$", (ROOT / "SECURITY.md").read_text())
    for row in rows:
        assert (links := re.findall(r"\[(\w+)]\((.+?)\)", row))
        assert all(name in path or re.search(rf"def test_\w*{name}", (ROOT / path).read_text()) for name, path in links)
