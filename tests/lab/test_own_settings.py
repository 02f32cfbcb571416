"""Own settings with the installed services, and Quorate's accounts under Keystone's rules for passwords."""

import json

import pytest

from quorate.services.blocks.node_programs import as_user

FILTERS = ["NUMATopologyFilter", "RamFilter"]
MISTAKES = [
    ("network", {"neutron.conf": {"DEFAULT": {"service_plugins": ["log", "segmens"]}}}, "did you mean `segments`"),
    ("messaging", {"heartbeat": "often", "consumer_timeout": 60000}, "heartbeat"),
    ("dashboard", {"SESSION_TIMEOUT": "1h", "TIME_ZONE": "Europe/Paris"}, "SESSION_TIMEOUT: it must be a number"),
    *(
        pytest.param(*each, marks=pytest.mark.long)
        for each in (
            ("compute", {"nova.conf": {"filter_scheduler": {"enabled_filters": FILTERS}}}, "`RamFilter` isn't"),
            ("identity", {"keystone.conf": {"role": {"driver": "ldap"}}}, "`ldap` isn't"),
            ("image", {"glance-api.conf": {"DEFAULT": {"image_size_cap": "1TB"}}}, "not a valid integer"),
            ("block-storage", {"cinder.conf": {"san": {"volume_driver": "vendor.Driver"}}}, "module vendor"),
        )
    ),
]
ACCOUNTS = "keystone.local_user WHERE name IN ('admin', 'nova', 'heat_domain_admin')"
WRONG_LOGINS = """
import sys
from keystone import conf, server
users, sys.argv = sys.argv[1:], ["keystone"]
server.configure()
conf.CONF.set_override("lockout_failure_attempts", 1, "security_compliance")
from keystone.identity.backends.sql import Identity
for user in users * 3:
    try:
        Identity().authenticate(user, "wrong")
    except AssertionError:  # a locked account raises AccountLocked
        print("not locked")
"""


@pytest.mark.parametrize(("service", "settings", "reason"), MISTAKES)
def test_the_installed_service_refuses_a_mistake(reference, service, settings, reason):
    lines = reference.run("own_settings", str(reference.file), json.dumps({service: settings})).splitlines()
    (line,) = [each for each in lines if not each.startswith("accepted")]
    assert line.startswith("refused")
    assert reason in line


def test_the_accounts_are_exempt(reference):
    query = f"SELECT COUNT(*) FROM keystone.user_option NATURAL JOIN {ACCOUNTS} AND option_value = 'true'"
    assert reference.sql("ctl1", query) == "12"


@pytest.mark.long
def test_keystone_neither_locks_them_nor_lets_them_expire(reference):
    """A second Keystone, with strict rules, uses the cloud's database."""
    expiry = f"UPDATE keystone.password SET expires_at_int = {{}} WHERE local_user_id IN (SELECT id FROM {ACCOUNTS})"
    ids = reference.sql("ctl1", f"SELECT user_id FROM {ACCOUNTS}").split()
    failures = f"SELECT SUM(failed_auth_count) FROM {ACCOUNTS}"
    reference.sql("ctl1", expiry.format(1_000_000))
    try:
        python = (*as_user("keystone", reference.release), "python3")
        assert reference.on("ctl1", *python, "-Pc", WRONG_LOGINS, *ids).count("not locked") == 9
        assert reference.sql("ctl1", failures) != "0"
        assert "different password" not in reference.quorate("plan").stdout
        assert reference.sql("ctl1", failures) == "0"  # `plan` has logged in with each
    finally:
        reference.sql("ctl1", expiry.format("NULL"))


@pytest.mark.long
def test_apply_stops_before_it_writes_a_mistake(reference):
    before, own = reference.file.read_text(), "{placement.conf: {placement: {randomize_allocation_candidates: often}}}"
    assert "  placement:\n" in before
    reference.file.write_text(before.replace("  placement:\n", f"  placement: {{settings: {own}}}\n"))
    try:
        assert "not a valid boolean" in reference.quorate("apply", status=1).stderr
    finally:
        reference.file.write_text(before)
    assert reference.on("ctl1", "grep", "-c", "often", "/etc/placement/placement.conf", check=False).strip() == "0"
