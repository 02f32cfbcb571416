"""Changes hypervisors in Nova and Placement through their APIs: JSON request on stdin, JSON answer on stdout.

It uses the address of all clients, by TLS. What is removed already is no error, so it can be interrupted and run again.
Nova itself refuses to delete a host with servers, or to change its zone.

Request:
    patience: seconds to wait until the APIs answer
    authority: the path of the CA of their certificate
    identity, compute, placement: their URLs
    password: the password of the user `admin`
    zones: the availability zones of hypervisors, by their names
    hosts: the names of the hypervisors to remove
    delete: whether to delete them; otherwise Nova only starts no new servers there
Answer: done, a list of changes; after a failure also error, a sentence. Neither contains a password.
"""

from __future__ import annotations

import http.client
import json
import ssl
import sys
import time
import urllib.parse

from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping
    from typing import Any


VERSIONS = {"compute": "compute 2.53"}
"""The first in which a service has an ID that is unique in all cells."""
BUSY = (429, 502, 503, 504)
"""HTTP statuses of a service that is still starting, or overloaded."""
TIMEOUT = 60.0  # for one request


class Cloud:
    """The APIs, with the user `admin`."""

    def __init__(self, request: Mapping[str, Any]) -> None:
        self.urls = request
        self.deadline = time.monotonic() + request["patience"]
        self.trusted = ssl.create_default_context(cafile=request["authority"])
        self.token = ""

    def log_in(self, password: str) -> None:
        """Gets a token for the project `admin`."""
        domain = {"id": "default"}
        user = {"name": "admin", "domain": domain, "password": password}
        scope = {"project": {"name": "admin", "domain": domain}}
        body = {"auth": {"identity": {"methods": ["password"], "password": {"user": user}}, "scope": scope}}
        self.token = self.ask("identity", "POST", "/v3/auth/tokens", body)[0]["X-Subject-Token"]

    def ask(self, service: str, method: str, path: str, body: object = None) -> tuple[http.client.HTTPMessage, Any]:
        """The headers and the JSON content of the answer. Raises `Failed` for an error, at last after `patience`."""
        headers = {"Content-Type": "application/json", "Accept": "application/json", "X-Auth-Token": self.token}
        if service in VERSIONS:
            headers["OpenStack-API-Version"] = VERSIONS[service]
        content = None if body is None else json.dumps(body).encode()
        address = self.urls[service].removeprefix("https://")
        while True:
            connection = http.client.HTTPSConnection(address, timeout=TIMEOUT, context=self.trusted)
            try:
                connection.request(method, path, content, headers)
                answer = connection.getresponse()
                status, text = answer.status, answer.read()
            except (OSError, http.client.HTTPException) as error:
                status, why = 0, str(error) or type(error).__name__
            else:
                if status < http.client.MULTIPLE_CHOICES:
                    return answer.headers, json.loads(text) if text else None
                why = f"HTTP status {status} {reason(text)}".strip()
            finally:
                connection.close()
            if status and status not in BUSY:
                raise Failed(f"{service} refuses {method} {path.partition('?')[0]}: {why}")
            if time.monotonic() > self.deadline:
                raise Failed(f"{service} doesn't answer: {why}")
            time.sleep(1)


def reason(text: bytes) -> str:
    """The message of an API's error: `{"conflictingRequest": {"message": ...}}`, or `{"errors": [{"detail": ...}]}`."""
    try:
        (found,) = json.loads(text).values()
        found = found[0] if isinstance(found, list) else found
        return str(found.get("message") or found.get("detail", ""))
    except (ValueError, AttributeError, IndexError):
        return ""


def place(cloud: Cloud, zones: Mapping[str, str]) -> None:
    """Puts each host into the aggregate with the name of its zone. Other aggregates are the operator's."""

    def post(path: str, body: object) -> Any:
        return cloud.ask("compute", "POST", f"/v2.1/os-aggregates{path}", body)[1]["aggregate"]

    listed = cloud.ask("compute", "GET", "/v2.1/os-aggregates")[1]["aggregates"]
    own = {each["name"]: each for each in listed if each["name"] == each["availability_zone"]}
    for host, zone in zones.items():
        if zone not in own:
            own[zone] = post("", {"aggregate": {"name": zone, "availability_zone": zone}})
        for name, each in own.items():
            if name != zone and host in each.get("hosts", ()):
                post(f"/{each['id']}/action", {"remove_host": {"host": host}})
        if host not in own[zone].get("hosts", ()):
            post(f"/{own[zone]['id']}/action", {"add_host": {"host": host}})


def remove(cloud: Cloud, host: str, done: list[str], *, delete: bool) -> None:
    """Disables or deletes a host's service in Nova. Then Placement has nothing left to give there."""
    name = urllib.parse.quote(host)
    for service in cloud.ask("compute", "GET", f"/v2.1/os-services?binary=nova-compute&host={name}")[1]["services"]:
        path = f"/v2.1/os-services/{service['id']}"
        if delete:
            cloud.ask("compute", "DELETE", path)
            done.append(f"{host}: deleted in Nova")
        elif service["status"] == "enabled":
            why = "it left the cluster file of Quorate"
            cloud.ask("compute", "PUT", path, {"status": "disabled", "disabled_reason": why})
            done.append(f"{host}: disabled in Nova")
    if not delete:
        if cloud.ask("compute", "GET", f"/v2.1/servers?all_tenants=1&limit=1&host={name}")[1]["servers"]:
            raise Failed(f"servers run on {host}")
        return
    # Nova has deleted it, unless Placement didn't answer.
    for provider in cloud.ask("placement", "GET", f"/resource_providers?name={name}")[1]["resource_providers"]:
        cloud.ask("placement", "DELETE", f"/resource_providers/{provider['uuid']}")
        done.append(f"{host}: deleted in Placement")


def main() -> None:
    """Reads the request and carries it out."""
    request = json.load(sys.stdin)
    done: list[str] = []
    try:
        cloud = Cloud(request)
        cloud.log_in(request["password"])
        if zones := request.get("zones"):
            place(cloud, zones)
        for host in request.get("hosts", ()):
            remove(cloud, host, done, delete=request["delete"])
    except (Failed, OSError) as error:
        print(json.dumps({"error": str(error), "done": done}))
    else:
        print(json.dumps({"done": done}))


if __name__ == "__main__":
    main()
