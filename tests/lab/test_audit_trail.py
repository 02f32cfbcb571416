"""The audit trail of the reference cloud, and the limits of a member's URLs."""

import re

from quorate.node.shared import trail

from .conftest import await_that


def entries(site, text):
    return [each["message"] for each in site.json("logs", "audit", f"--request={text}")]


def test_logins_and_roles_are_recorded_and_cannot_be_forged(reference):
    name, address = reference.run("audited", "logins").split()
    for user, tag in (("nobody", trail.IDENTITY), ("keystone", trail.COMMANDS)):
        logger = ("logger", f"--socket={trail.sockets(trail.CHANGES)[0]}", "--socket-errors=on", f"--tag={tag}")
        reference.on("ctl1", "runuser", f"--user={user}", "--", *logger, f"forged {name}")
    await_that(
        lambda: f"forged {name}" in reference.on("ctl1", "journalctl", f"--namespace={trail.CHANGES}", "-n99"), "it"
    )
    found = entries(reference, name)
    assert all(f" client={address} " in each and "\n" not in each and "hidden" not in each for each in found), found
    events = [" ".join(each.split()[:2]) for each in found if not each.startswith("change")]
    assert events == ["grant result=ok", "login result=ok", *["login result=failed:401"] * 2, "revoke result=ok"]
    assert re.search(f"grant .* by=admin .* role=member user={name} project={name} ", "\n".join(found))


def test_apply_is_recorded_once_with_its_result(reference):
    found = [each["message"] for each in reference.json("logs", "audit", "--since=365d", "--request= run=")]
    assert len(found) == len({*found})
    last = next(each for each in reversed(found) if each.startswith("end result=ok by="))
    assert last.replace("end result=ok", "begin") in found


def test_a_member_s_urls_reach_no_internal_address(reference):
    reference.run("audited", "urls")
