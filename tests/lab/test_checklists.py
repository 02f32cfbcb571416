"""The reference cloud passes the checklists of the OpenStack Security Guide, except as the manual says."""

import re
import subprocess
from pathlib import Path

from .conftest import EXAMPLES

CHECK = re.compile(r"Check-[\w-]+-\d\d")
ANONYMOUS = """
import openstack

cloud = openstack.connect()
catalogue = cloud.service_catalog
assert all(each["url"].startswith("https://") for service in catalogue for each in service["endpoints"])
ports = "5000/v3/users 8774/v2.1/servers 8776/v3/volumes 9292/v2/images 9696/v2.0/networks 9311/v1/secrets"
for each in ports.split():
    url = cloud.auth["auth_url"].rpartition(":")[0] + ":" + each
    assert cloud.session.get(url, authenticated=False, raise_exc=False).status_code == 401, url
"""


def test_each_deviation_has_its_reason(reference):
    program = Path(__file__).with_name("checklists.py").read_text()
    hosts, python = {"ctl1": "controller", "cmp1": "compute"}, reference.release.python
    failed = " ".join(reference.on(host, python, "-PBc", program, kind) for host, kind in hosts.items())
    assert {*CHECK.findall(failed)} == {*CHECK.findall((EXAMPLES.parent / "docs/checklists.md").read_text())}


def test_each_api_has_tls_and_requires_a_token(reference):
    subprocess.run(reference.python("-c", ANONYMOUS), check=True, timeout=300)
