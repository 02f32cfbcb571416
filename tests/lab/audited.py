"""Requests that the audit trail records, or that the cloud refuses; a program for the lab's network.

python -m tests.lab.audited WORK
"""

import contextlib
import select
import socket
import sys
from urllib.parse import urlsplit

import requests

from .features import Member


def own_address(cloud):
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.connect((urlsplit(cloud.auth["auth_url"]).hostname, 5000))
        return probe.getsockname()[0]


def logins(member):
    """Prints the member's name, and this program's address."""
    with requests.Session() as browser:
        browser.trust_env, browser.verify = False, member.admin.session.verify
        browser.headers["Forwarded"] = "for=192.0.2.1"
        browser.headers["X-Forwarded-For"] = browser.headers["X_Forwarded_For"] = "192.0.2.1"
        user = {"name": f'{member.name}"\nlogin result=ok', "domain": {"id": "default"}, "password": "hidden"}
        auth = {"identity": {"methods": ["password"], "password": {"user": user}}}
        host = urlsplit(member.admin.auth["auth_url"]).hostname
        assert browser.post(f"https://{host}:5000/v3/auth/tokens", json={"auth": auth}).status_code == 401
        page = browser.get(f"https://{host}/auth/login/")
        form = {"csrfmiddlewaretoken": page.cookies["csrftoken"], "region": "default", "domain": "default"}
        browser.post(page.url, form | {"username": member.name, "password": "hidden"}, headers={"Referer": page.url})
    identity = member.admin.identity
    identity.unassign_project_role_from_user(member.project, member.user, identity.find_role("member"))
    print(member.name, own_address(member.admin))


def urls(member):
    """No service connects to this program's listener on the management network."""
    cloud = member.cloud
    with socket.create_server((own_address(cloud), 0)) as listener:
        url = "http://{}:{}/a.yaml".format(*listener.getsockname())
        nested = {"heat_template_version": "2018-08-31", "resources": {"a": {"type": url}}}
        for body in ({"template_url": url}, {"template": nested}):  # for Heat's API, and for its engine
            answer = cloud.orchestration.post("/validate", json=body)
            assert "template_sources" in answer.text, answer.text
        image = queued(member)
        for method in ("web-download", "glance-download"):
            assert cloud.image.post(f"{image}/import", json={"method": {"name": method, "uri": url}}).status_code == 400
        assert cloud.image.post(f"{image}/locations", json={"url": url}).status_code == 403
        added = [{"op": "add", "path": "/locations/-", "value": {"url": url, "metadata": {}}}]
        kind = {"Content-Type": "application/openstack-images-v2.1-json-patch"}
        assert cloud.image.patch(image, json=added, headers=kind).status_code == 403
        task = {"import_from": url, "import_from_format": "raw", "image_properties": {}}
        assert cloud.image.post("/tasks", json={"type": "import", "input": task}).status_code == 403
        assert not select.select([listener], [], [], 0)[0]


def upload(member):
    kind = {"Content-Type": "application/octet-stream"}
    print(member.cloud.image.put(f"{queued(member)}/file", data=bytes(512), headers=kind).status_code)


def queued(member):
    made = member.cloud.image.post("/images", json={"disk_format": "raw", "container_format": "bare"}).json()["id"]
    member.later(member.admin.image.delete_image, made)
    return f"/images/{made}"


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        globals()[sys.argv[1]](Member(stack.callback))
