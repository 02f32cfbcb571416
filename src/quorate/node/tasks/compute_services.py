"""Changes hypervisors in Nova and Placement through their APIs: JSON request on stdin, JSON answer on stdout.

It uses the address of all clients, by TLS. What is removed already is no error, so it can be interrupted and run again.
Nova itself refuses to delete a host with servers, or to change its zone.

Request:
    patience: seconds to wait until the APIs answer
    authority: the path of the CA of their certificate
    identity, compute, placement, network: their URLs
    password: the password of the user `admin`
    zones: the availability zones of hypervisors, by their names
    hosts: the names of the hypervisors to remove
    delete: whether to delete them; otherwise Nova only starts no new servers there
    agents: the hosts whose agents to delete in Neutron
Answer: done, a list of changes; after a failure also error, a sentence. Neither contains a password.
"""

from __future__ import annotations

import json
import sys
import urllib.parse

from quorate.node.shared.cloud import Cloud
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping
    from typing import Any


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
    # Nova has deleted it, unless Placement didn't answer. Its name has the host's domain, if libvirt has found one.
    providers = cloud.ask("placement", "GET", "/resource_providers")[1]["resource_providers"]
    if similar := {each["uuid"] for each in providers if f"{each['name']}.".startswith(f"{host}.")}:
        of_others = {each["id"] for each in cloud.ask("compute", "GET", "/v2.1/os-hypervisors")[1]["hypervisors"]}
        for provider in sorted(similar - of_others):
            cloud.ask("placement", "DELETE", f"/resource_providers/{provider}")
            done.append(f"{host}: deleted in Placement")


def remove_agents(cloud: Cloud, host: str) -> None:
    """Neutron would list them as dead until its restart, even without their chassis in OVN."""
    for agent in cloud.ask("network", "GET", f"/v2.0/agents?host={urllib.parse.quote(host)}")[1]["agents"]:
        cloud.ask("network", "DELETE", f"/v2.0/agents/{agent['id']}")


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
        for host in request.get("agents", ()):
            remove_agents(cloud, host)
    except (Failed, OSError) as error:
        print(json.dumps({"error": str(error), "done": done}))
    else:
        print(json.dumps({"done": done}))


if __name__ == "__main__":
    main()
