"""Quorate's lock, a site's changes to it, and the download."""

import shutil
from dataclasses import replace

import pytest
from typer.testing import CliRunner

from quorate.cli.files.packages import app
from quorate.cluster.keys.schema import ENGINES
from quorate.cluster.releases import GAZPACHO
from quorate.environments import collecting, contents, lock, projects, resolving
from quorate.errors import InputError, QuorateError
from quorate.live import environments
from quorate.live.releases import Standing
from quorate.node.inspection import reserves
from quorate.site import Site

SITE = "cluster: a\nopenstack: 2026.1\nnodes: [ctl1, ctl2, ctl3]\nservices:\n  database:\n  identity:\n"


def versions(locked):
    return " ".join(locked.packages[each].version for each in ("login", "library"))


def test_quorates_lock_has_each_project():
    own = lock.shipped(GAZPACHO)
    assert {it for each in own.packages.values() for it in each.projects} == {*ENGINES.values(), projects.BUILD}
    assert not any(each.is_pinned for each in own.packages.values())
    assert own.packages["nova"] not in own.needed(["keystone"])


@pytest.mark.parametrize("text", ["", "nova==33.0.2  # nova", "-e .", f"nova==x --hash=sha256:{'0' * 64}  # nova"])
def test_a_damaged_lock_is_refused(text):
    with pytest.raises(InputError, match=r"openstack-2026\.1\.lock"):
        lock.parse(GAZPACHO, text)


def test_a_renewal_stays_in_the_release_and_keeps_pins(index, shipped):
    for version in ("29.1.0", "30.0.0"):
        index.add("login", version, "library")
    for version in ("1.0.1", "1.1.0", "1.1.1"):
        index.add("library", version)
    assert versions(resolving.renew(shipped)) == "29.1.0 1.0.1"
    assert versions(pinned := resolving.pin(shipped, ["Library==1.1.0"])) == "29.0.0 1.1.0"
    assert versions(resolving.renew(lock.parse(pinned.release, pinned.text))) == "29.1.0 1.1.0"
    assert resolving.unpin(pinned, ["library"]) == shipped


def test_a_renewal_catches_up_with_a_newer_quorate(index, shipped):
    older = replace(shipped.packages["library"], version="0.9.0")
    own = replace(shipped, packages={**shipped.packages, "library": older})
    assert [each.name for each in own.outdated()] == ["library"]
    assert resolving.renew(own) == shipped


def test_impossible_pins_are_explained(index, shipped):
    index.add("library", "0.9")
    reasons = {"login": "NAME==VERSION", "lgoin==1": "no service", "login==30": "isn't part", "library==0.9": "y>=1"}
    for pin, reason in reasons.items():
        with pytest.raises(QuorateError, match=reason):
            resolving.pin(shipped, [pin])


def test_a_replaced_wheel_is_refused_even_after_a_renewal(index, shipped):
    index.add("library", "1.0.0", files={"library/other.py": ""})
    renewed = resolving.renew(shipped)
    with pytest.raises(QuorateError, match="Hash mismatch"):
        collecting.collect(renewed, renewed.needed(["keystone"]), print)


def test_the_cache_needs_no_index(index, shipped):
    first = collecting.collect(shipped, shipped.needed(["keystone"]), print)
    shutil.rmtree(index.folder)
    assert collecting.collect(shipped, shipped.needed(["keystone"]), pytest.fail) == first


def test_status_warns_from_a_pin_until_its_removal(index, tmp_path, monkeypatch):
    monkeypatch.setitem(projects.REQUIREMENTS, GAZPACHO, {"keystone": ("login~=29.0",)})
    own = resolving.renew(lock.Lock(GAZPACHO, {}))
    for module in (lock, resolving):
        monkeypatch.setattr(module, "shipped", lambda _: own)
    index.add("library", "1.0.0+site")
    (file := tmp_path / "site.yaml").write_text(SITE)
    (link := tmp_path / "link").symlink_to(contents.of_host(Site.open(file).cluster, "ctl1", GAZPACHO).manifest.name)

    def packages(*words):
        return CliRunner().invoke(app, [*words, f"--file={file}"], catch_exceptions=False).stdout

    def warnings():
        site, standing = Site.open(file), Standing({"ctl1": {"identity": "2026.1"}})
        targets = {GAZPACHO.environment: reserves.targets([link], [])[link]}
        found = environments.interpret(site.design, standing, {"ctl1": {"targets": targets}})
        assert [each.releases for each in found.values()] == [["2026.1"], [], []]
        return "".join(environments.warnings(site.cluster, standing, found))

    assert "library 1.0.0 -> 1.0.0+site" in packages("pin", "library==1.0.0+site")
    assert packages("list") == "library==1.0.0+site  # pinned\nlogin==29.0.0\n"
    assert "has all 2 packages" in packages("download")
    assert "on ctl1 differ from the lock" in warnings()
    packages("unpin", "library")
    assert not warnings()
    assert "has all 2 packages" in packages("download")
    assert not lock.texts_in(file.with_suffix(".quorate"))
