"""Decisions that only an operator can make: which copy counts, and whether a lost node is really off."""

import pytest

from .conftest import Site, await_that

FENCE = "//rsc_location[@id='quorate-fence-database']"


@pytest.mark.long
def test_the_active_node_stays_off_after_a_power_loss_of_all(site: Site) -> None:
    """Both copies were in sync. The one that is left can't know that."""
    lost, kept = site.pair()
    _start(site, lost)
    site.quorate("lab", "fail", lost, kept, "ctl3")
    try:
        site.quorate("lab", "heal", kept, "ctl3")
        assert "no record says that" in _decision(site, kept)
        assert "nothing is lost" in _recover(site, kept)
        _write(site, kept, "afterwards")
    finally:
        site.quorate("lab", "heal")
    await_that(lambda: _missing(site, "Split brain of database"), "the other copy isn't overwritten by itself")
    _recover(site, kept)
    site.await_ready()
    assert site.pair() == (kept, lost)
    assert _written(site, kept) == ["by both", "afterwards"]


@pytest.mark.long
def test_the_last_active_node_is_lost_and_returns(site: Site) -> None:
    """It has written alone, so each copy has data that the other lacks when it returns."""
    lost, kept = site.pair()
    _start(site, lost)
    site.quorate("lab", "fail", kept)
    await_that(lambda: "quorate-fence" in site.on(lost, "cibadmin", "--query", "--xpath", FENCE, check=False), "alone")
    _write(site, lost, "alone")
    try:
        site.quorate("lab", "fail", lost, "ctl3")
        site.quorate("lab", "heal", kept, "ctl3")
        assert "has written alone since 20" in _decision(site, kept)
        assert "Aborted" in site.quorate("recover", "database", "--from", kept, status=1).stderr, "nobody agreed"
        assert "has written alone since 20" in _recover(site, kept)
        assert _written(site, kept) == ["by both"]
        _write(site, kept, "afterwards")
        assert "nothing to decide" in _refused(site, kept)
    finally:
        site.quorate("lab", "heal")

    await_that(lambda: _missing(site, "Split brain of database"), "`status` names the split brain")
    assert site.role(kept) == "Primary"
    assert "Split brain of database" in site.quorate("apply", status=1).stderr
    assert _written(site, kept) == ["by both", "afterwards"]
    assert "These changes are lost" in _recover(site, kept)
    site.await_ready()
    assert site.pair() == (kept, lost)
    assert _written(site, kept) == ["by both", "afterwards"]
    site.on(kept, "drbdadm", "verify", "database")
    await_that(lambda: site.on(kept, "drbdadm", "cstate", "database").strip() == "Connected", "both are compared")
    assert " oos:0" in site.on(kept, "cat", "/proc/drbd"), "DRBD has copied all that either side had changed"


@pytest.mark.long
def test_a_lost_node_without_a_bmc_is_confirmed_by_hand(site: Site) -> None:
    active, lost = site.pair()
    site.quorate("lab", "fail", lost, f"{lost}:bmc")
    try:
        await_that(lambda: _missing(site, f"stonith_admin --confirm {lost}"), "`status` names the command")
        assert f"{lost} may still run" in _refused(site, active)
        site.on(active, "stonith_admin", "--confirm", lost)
        await_that(lambda: not _missing(site, "stonith_admin"), "the cluster accepts it")
    finally:
        site.quorate("lab", "heal")
    site.await_ready()


def _missing(site: Site, words: str) -> list[str]:
    return [line for line in site.json("status", status=None)["missing"] if words in line]


def _decision(site: Site, node: str) -> str:
    """The sentence in `status` with the command for this copy; the only one about the database."""
    await_that(lambda: _missing(site, f"`quorate recover database --from {node}`"), "`status` names the command")
    (line,) = _missing(site, "database")
    return line


def _recover(site: Site, node: str) -> str:
    return site.quorate("recover", "database", "--from", node, "--yes").stdout


def _refused(site: Site, node: str) -> str:
    return site.quorate("recover", "database", "--from", node, "--yes", status=1).stderr


def _start(site: Site, active: str) -> None:
    site.sql(active, "CREATE OR REPLACE DATABASE copies; CREATE TABLE copies.written (t TEXT)")
    _write(site, active, "by both")


def _write(site: Site, node: str, text: str) -> None:
    site.sql(node, f"INSERT INTO copies.written VALUES ('{text}')")


def _written(site: Site, node: str) -> list[str]:
    return site.sql(node, "SELECT t FROM copies.written").splitlines()
