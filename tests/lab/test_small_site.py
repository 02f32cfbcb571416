"""The twin of a site with Identity alone: sudo, a domain, an MTU, a public address, LDAP, Redfish and outlets."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.cluster.twins.twin import twin
from quorate.credentials.secrets import Secrets
from quorate.lab import Lab
from quorate.services.database import mariadb
from tests.certificates import hand_in_public

from . import directory
from .conftest import EXAMPLES, Site, await_that, lab
from .older_backup import restore_into_newer_keystone
from .releasing import NEW, OLD, name_release, running, upgrade
from .rotating import own_user, rotate_with_a_kill
from .test_certificates import listener, opened
from .test_changes import under_load
from .test_total_loss import openstack

FIRST, SECOND, THIRD = NODES = [f"ctl{number}.example.org" for number in (1, 2, 3)]
FILE = """\
cluster: small
region: eu-north
ssh_user: deploy
token: 3s
nodes:
  ctl[1-2].example.org:
    bmc:
      redfish: bmc-ctl[1-2].example.org
      outlets:
        a: {agent: fence_apc_snmp, options: {ip: pdu-a.example.org, plug: "[1-2]"}, wait: 0s}
        b: {agent: fence_apc_snmp, options: {ip: pdu-b.example.org, plug: "[1-2]"}, wait: 0s}
  ctl3.example.org: {bmc: {ipmi: bmc-ctl3.example.org, port: 6230, privilege: operator, timeout: 10s}}
networks:
  management: {fqdn: internal.example.org}
  public: {cidr: 192.0.2.0/24, uses: [api], vip: 192.0.2.10, fqdn: cloud.example.org}
  storage: {mtu: 9000}
services:
  database: {replicated_by: galera}
  identity:
"""
TWIN = twin(FILE.encode(), "site.yaml").text


@pytest.fixture(scope="module")
def empty(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """The hosts before `apply`; or $QUORATE_TEST_SMALL."""
    if there := os.environ.get("QUORATE_TEST_SMALL"):
        yield Site(Path(there))
        return
    example = tmp_path_factory.mktemp("small") / "example.yaml"
    example.write_text(TWIN)
    yield from lab(example.with_name("small.yaml"), example, "--nodes", "containers", "--boot-delay=5")


@pytest.fixture(scope="module")
def small(empty: Site) -> Site:
    hand_in_public(empty.state / "tls", "*.example.org")
    empty.quorate("apply")
    return empty


def test_mistakes_are_named_before_any_service_changes(empty: Site) -> None:
    def refusal(status: int = 1) -> str:
        return " ".join(empty.quorate("apply", status=status).stderr.split())

    hand_in_public(empty.state / "tls", "www.example.org")
    assert "isn't valid for cloud.example.org" in refusal(2)
    hand_in_public(empty.state / "tls", "cloud.example.org")

    empty.on(SECOND, "sed", "-i", "s/NOPASSWD/PASSWD/", "/etc/sudoers.d/lab")
    assert "NOPASSWD" in refusal()
    empty.on(SECOND, "sed", "-i", "s/PASSWD/NOPASSWD/", "/etc/sudoers.d/lab")

    empty.on(THIRD, "ip", "link", "set", "storage", "mtu", "1500")
    assert f"packets of 9000 bytes don't reach {THIRD} on storage" in refusal()
    empty.on(THIRD, "ip", "link", "set", "storage", "mtu", "9000")

    right = {file: file.read_bytes() for file in (empty.state / "secrets").glob("bmc-ctl[13].example.org")}
    try:
        for file in right:
            file.write_text("mistaken")
        error = refusal()
    finally:
        for file, password in right.items():
            file.write_bytes(password)
    assert error.count("rejects the log-in") == 2
    assert f"secrets/bmc-{FIRST}" in error and f"secrets/bmc-{THIRD}" in error and "mistaken" not in error

    assert not any("haproxy.cfg" in empty.on(node, "ls", "/etc/quorate", check=False) for node in NODES)


def test_users_get_the_public_name(small: Site) -> None:
    listed = json.loads(openstack(small, "endpoint", "list", "--region", "eu-north", "-f", "json"))
    assert {each["Interface"]: each["URL"] for each in listed} == {
        "public": "https://cloud.example.org:5000/v3",
        "internal": "https://internal.example.org:5000/v3",
        "admin": "https://internal.example.org:5000/v3",
    }
    assert small.json("plan") == []


def test_a_discovered_file_has_the_same_hosts(small: Site) -> None:
    logins = [f"deploy@{node}" for node in NODES]
    command = small.python("-m", "quorate", "discover", "--ssh-config", small.state / "ssh_config", *logins)
    found = load(subprocess.check_output(command), "discovered.yaml")
    assert (list(found.nodes), found.ssh_user) == (NODES, "deploy")
    assert {str(each.cidr): each.mtu for each in found.networks.values()}["10.22.0.0/24"] == 9000


@pytest.mark.long
@pytest.mark.needs("slapd")
def test_a_user_from_ldap_logs_in(small: Site, tmp_path: Path) -> None:
    """With the settings from the manual."""
    manual = (EXAMPLES.parent / "docs/settings.md").read_text()
    settings = re.search("services:\n(  identity:.*?)```", manual, re.DOTALL)[1].replace(
        "ldap.example.org", "10.20.0.254"
    )
    with directory.serving(small, "10.20.0.254", tmp_path) as ca:
        openstack(small, "domain", "create", "--or-show", "corp")
        Secrets(small.state / "secrets").replace("settings-ldap", directory.SEARCH_PASSWORD.encode())
        (files := small.file.with_name("identity.files")).mkdir(exist_ok=True)
        shutil.copy(ca, files / "ldap-ca.pem")
        small.file.write_text(re.sub("  identity:\n(    .*\n)*", settings, small.file.read_text()))
        small.quorate("apply")
        assert openstack(small, "user", "list", "--domain", "corp", "-f", "value", "-c", "Name") == directory.USER
        openstack(
            small, "role", "add", "--user", directory.USER, "--user-domain", "corp", "--project", "admin", "member"
        )
        login = ("--os-username", directory.USER, "--os-password", directory.PASSWORD, "--os-user-domain-name", "corp")
        user = openstack(small, *login, "token", "issue", "-f", "value", "-c", "user_id")
        assert openstack(small, "user", "show", "-f", "value", "-c", "name", user) == directory.USER


LOG_IN = """
import openstack, pathlib, sys
openstack.connect().connect_as(password=pathlib.Path(sys.argv[1]).read_text()).authorize()
"""


@pytest.fixture(scope="module")
def old(small: Site, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The secrets of the only backup. A rotation has replaced them."""
    openstack(small, "credential", "create", "admin", "stored")
    small.quorate("backup")
    old = shutil.copytree(small.state / "secrets", tmp_path_factory.mktemp("old") / "secrets")
    small.on(FIRST, "cp", mariadb.CERTIFICATE, "/root/old.pem")
    with under_load(small, *own_user(small)):
        rotate_with_a_kill(small, r"Stage 2 .*identity-api-clone restarted")
    assert not small.json("plan")
    return old


def assert_is_rejected(site: Site, password: Path) -> None:
    assert b"HTTP 401" in subprocess.run(site.python("-c", LOG_IN, password), capture_output=True, check=False).stderr


def test_all_secrets_are_rotated_without_a_failed_request_despite_a_kill(small: Site, old: Path) -> None:
    same = {
        each.name for each in old.iterdir() if each.read_bytes() == (small.state / "secrets" / each.name).read_bytes()
    }
    assert all(name.startswith(("bmc-", "ca-", "fence-", "settings-")) for name in same)
    assert_is_rejected(small, old / "identity-admin")
    galera = {node: listener(small, node, 4567) for node in NODES}
    assert opened(small, FIRST, ["/root/old.pem", mariadb.CERTIFICATE], galera) == [[], NODES]


@pytest.mark.long
def test_a_backup_from_before_a_rotation_is_restored_with_the_new_passwords(small: Site, old: Path) -> None:
    small.quorate("restore", "--yes")
    assert "load" not in openstack(small, "user", "list")
    assert "stored" in openstack(small, "credential", "list")
    assert_is_rejected(small, old / "identity-admin")


@pytest.mark.long
def test_a_dry_run_names_a_setting_that_the_next_release_lacks(small: Site) -> None:
    before = small.file.read_text()
    own = "  identity: {settings: {keystone.conf: {DEFAULT: {watch_log_file: false}}}}\n"
    try:
        small.file.write_text(re.sub("  identity:\n(    .*\n)*", own, before))
        name_release(small, NEW)
        done = small.quorate("upgrade", "--dry-run")
    finally:
        small.file.write_text(before)
    assert "keystone: 3 of 3 checks passed" in done.stderr
    assert "watch_log_file: the installed keystone has no such option" in " ".join(done.stderr.split())


@pytest.mark.long
def test_an_upgrade_is_taken_back_without_a_failed_request(small: Site) -> None:
    name_release(small, NEW)
    with under_load(small):
        assert not upgrade(small, "--reversible")
        assert {running(small, node, "keystone") for node in NODES} == {NEW}
        assert "unfinished" in str(small.json("status", status=None)["warnings"])
        openstack(small, "project", "create", "of-the-new-release")
        name_release(small, OLD)
        assert not upgrade(small)
    assert {running(small, node, "keystone") for node in NODES} == {OLD}
    assert "of-the-new-release" in openstack(small, "project", "list")
    assert not small.json("plan")


@pytest.fixture(scope="module")
def upgraded(small: Site) -> Site:
    name_release(small, NEW)
    assert "`quorate upgrade`" in " ".join(small.quorate("apply", status=1).stderr.split())
    small.quorate("packages", "download")
    with under_load(small):
        assert not upgrade(small)
    return small


def test_keystone_gets_the_next_release_without_a_failed_request(upgraded: Site) -> None:
    assert {running(upgraded, node, "keystone") for node in NODES} == {NEW}
    assert not upgraded.json("plan")
    name_release(upgraded, OLD)
    refused = upgraded.quorate("upgrade", "--yes", status=None)
    name_release(upgraded, NEW)
    assert "no downgrade" in " ".join(refused.stderr.split())


@pytest.mark.long
def test_a_backup_of_the_old_release_is_restored_into_the_new_one(upgraded: Site) -> None:
    restore_into_newer_keystone(upgraded)


def test_both_addresses_fail_over(small: Site) -> None:
    for address in ("public-address", "front-address"):
        small.on(FIRST, "crm_resource", "--resource", address, "--move", "--node", FIRST, check=False)  # may be there
        small.on(FIRST, "crm_resource", "--wait")
        small.on(FIRST, "crm_resource", "--resource", address, "--clear")
    assert_fails_over(small, "--probe", "identity")
    assert actions(small, FIRST) == ["on"], "through Redfish; it was off already"


@pytest.mark.long
def test_outlets_fence_a_node_that_has_lost_its_power_with_its_bmc(small: Site) -> None:
    assert f"fence-{SECOND}.b on " in small.await_ready()["fencing"][SECOND]
    machines = Lab(small.state / "lab")
    machines.break_bmc(SECOND, "dead")
    machines.power_off(SECOND)
    history = ("stonith_admin", "--history", SECOND, "--output-as=xml")
    await_that(lambda: 'status="success"' in small.on(THIRD, *history, check=False), "the fencing")
    assert actions(small, SECOND) == ["off", "on"]


def actions(site: Site, node: str) -> list[str]:
    return [request["action"] for request in Lab(site.state / "lab").bmc_log(node)]


def assert_fails_over(site: Site, *options: str) -> None:
    shown = site.quorate("drill", "power-loss", "--on", "active:identity", "--quick", *options).stdout
    assert "was fenced through its BMC" in shown
    assert all(re.search(rf"{each}-address: \S+ → ", shown) for each in ("front", "public"))
