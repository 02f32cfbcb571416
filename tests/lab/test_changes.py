"""Routine changes of the reference cloud under load. Each test prints the announced outage and the measured one."""

import contextlib
import json
import re
import subprocess

import httpx
import pytest

from .conftest import EXAMPLES, await_that, running
from .prometheus import alerts, prometheus

pytestmark = [pytest.mark.long, pytest.mark.timeout(2400)]
EDITS = {
    "exporter": ("services:\n", "metrics_port: 9664\nservices:\n"),
    "purge": ("services:\n", "purge_after: 30d\nservices:\n"),
    "database": ("galera}", "galera, settings: {long_query_time: 5}}"),
    "image": ("  image:\n", "  image: {settings: {glance-api.conf: {DEFAULT: {image_tag_quota: 64}}}}\n"),
    "compute-node": (
        "[cmp1, cmp2]\n",
        "{cmp1: {settings: {nova.conf: {DEFAULT: {max_concurrent_builds: 5}}}}, cmp2: }\n",
    ),
}


@pytest.fixture
def cloud(reference):
    reference.await_ready(but="A failed action")
    reference.on("ctl1", "crm_resource", "--cleanup")
    return reference


@contextlib.contextmanager
def under_load(site, *login):
    """No request may fail, except in the outages that the caller adds to the list: pairs of monotonic times."""
    command, outages = site.python("-m", "tests.lab.api_load", *login), []
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(command, cwd=EXAMPLES.parent, **pipes) as client:
        assert client.stdout.readline()
        try:
            yield outages
        finally:
            print("Measured:", seen := json.loads(client.communicate()[0]))
    assert seen["requests"]
    for began, ended, what in seen["failures"]:
        assert any(start <= ended and began <= end for start, end in outages), what


def announced(done):
    assert "Effects on clients" in done.stdout
    assert "unknown length" not in done.stdout
    print(f"Announced: {max(map(int, re.findall(r'outage of about ([0-9]+)', done.stdout)), default=0)} s")


def apply(site):
    announced(site.quorate("plan", "--detailed-exitcode", status=3))
    with under_load(site):
        site.quorate("apply", timeout=2000)
    assert not site.json("plan")


@pytest.mark.parametrize("name", EDITS)
def test_a_changed_cluster_file(cloud, name):
    cloud.file.write_text((before := cloud.file.read_text()).replace(*EDITS[name]))
    apply(cloud)
    if name == "compute-node":  # later tests edit the list of compute nodes
        cloud.file.write_text(before)
        cloud.quorate("apply")


def test_a_healthy_cloud_has_no_alert(cloud, tmp_path):
    if "metrics_port" not in (text := cloud.file.read_text()):
        cloud.file.write_text(text.replace(*EDITS["exporter"]))
        cloud.quorate("apply")
    with prometheus(cloud, tmp_path) as query, running("serve", "--port=0", "--file", cloud.file) as serving:
        await_that(lambda: query("quorate:survives_failure == 1"), "a healthy cloud")
        await_that(lambda: query("quorate_servers_running == 1") and query("haproxy_backend_status"), "its metrics")
        assert alerts(query, ".*") == []
        with httpx.Client(base_url=serving.stdout.readline().split()[1], trust_env=False, timeout=60) as browser:
            await_that(lambda: re.search("Healthy.*cmp2", browser.get("/").text, re.S), "the page")


@pytest.mark.parametrize("command", ["move identity", "move database", "restart messaging"])
def test_a_command(cloud, command):
    with under_load(cloud):
        announced(cloud.quorate(*command.split(), "--yes"))


def test_a_new_password_of_a_database(cloud):
    (cloud.state / "secrets" / "sql-compute").unlink()
    cloud.quorate("init")
    apply(cloud)
    assert " OR " not in cloud.sql("ctl1", "SHOW CREATE USER nova; SHOW CREATE USER nova_api")


def served(site):
    """The certificates of the servers that read theirs without a restart."""
    ports = ("3306 -starttls mysql", "6641", "6642")
    ask = "openssl s_client -connect 10.20.0.1{}:{} </dev/null 2>/dev/null | openssl x509 -noout -serial"
    return {site.on("ctl1", "sh", "-c", ask.format(number, port)) for number in (1, 2, 3) for port in ports}


def test_renewed_certificates(cloud):
    before = served(cloud)
    for file in cloud.state.glob("tls*/*.pem"):
        if file.name != "ca.pem":
            file.unlink()
    cloud.quorate("init")
    apply(cloud)
    assert before.isdisjoint(served(cloud))


def test_logs_are_rotated(cloud):
    cloud.on("ctl1", "systemctl", "start", "logrotate")
    cloud.on("ctl1", "truncate", "--size=101M", log := "/var/log/pacemaker/pacemaker.log")
    for node in ("ctl1", "cmp1"):
        assert "logrotate.service" in cloud.on(node, "systemctl", "list-timers", "quorate-logs.timer")
        cloud.on(node, "systemctl", "start", "logrotate")
    assert int(cloud.on("ctl1", "stat", "--format=%s", log)) < 1 << 20
