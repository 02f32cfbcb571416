"""One round of planned work on a compute node: JSON request on stdin, JSON answer on stdout.

The request has the keys of `compute_services` for the APIs, the `password` of Nova's account, the `host`, the servers
that were `tried` before, a `reason` and an `action`. The answer is that of its function, or an `error`.
"""

import json
import sys
from collections.abc import Container

from quorate.node.evacuation import room, stages
from quorate.node.evacuation.nova import FOR_SURVEYS, HOST, STATE, TASK, Nova, Record, age, is_left_alone
from quorate.node.shared.errors import Failed

REASON = "planned work with Quorate"
"""The beginning of each `reason` for which a node is disabled here."""
MOVABLE, WITHOUT_PROCESS = ("active", "paused"), ("stopped", "suspended", "shelved", "error")


def look(nova: Nova, host: str) -> Record:
    """The number of servers that would be `moving`, those `staying`, and the `obstacles`. Changes nothing."""
    services, every = nova.services(), nova.servers(FOR_SURVEYS)
    own = [each for each in every if each[HOST] == host]
    moving = [each for each in own if each[STATE] in MOVABLE]
    others = {
        name: each
        for name, each in services.items()
        if name != host and (each["status"], each["state"]) == ("enabled", "up")
    }
    groups = nova.groups()
    together = {
        member for each in groups if each["policy"] == "affinity" and each["members"][1:] for member in each["members"]
    }
    left = room.read(nova, others, every, groups).left_over({host}, moving) if moving else []
    obstacles = [f"no other node has room for the server {each}" for each in left]
    obstacles += [f"the server {each['id']} is in an affinity group" for each in moving if each["id"] in together]
    obstacles += [
        f"the server {each['id']} can't move in the state {each[STATE]}"
        for each in own
        if each[STATE] not in (*MOVABLE, *WITHOUT_PROCESS, "building")
    ]
    if services.get(host, {}).get("disabled_reason") in stages.ALL:
        obstacles.append("it was fenced, and its recovery isn't complete")
    elif moving and services[host]["state"] != "up":
        obstacles.append("it is down in Nova, so its servers can't migrate")
    staying = [each["id"] for each in own if each[STATE] in WITHOUT_PROCESS]
    return {"moving": len(moving), "staying": staying, "obstacles": obstacles}


def drain(nova: Nova, host: str, tried: Container[str], reason: str = REASON) -> Record:
    """Disables the node, and migrates one server at a time. Names the one `started`, and those that are `left`."""
    service = nova.services().get(host)
    if service and not is_left_alone(service) and service["disabled_reason"] not in stages.ALL:
        nova.disable(service, reason)
    own = (each for each in nova.servers(host=host) if each[HOST] == host)
    left = [each for each in own if each[TASK] or each[STATE] not in WITHOUT_PROCESS]
    answer = {"left": {each["id"]: f"{each[TASK] or each[STATE]}, {each.get('progress', 0)}%" for each in left}}
    idle = [each for each in left if each[STATE] in MOVABLE and not each[TASK]]
    if not idle or any(each[TASK] == "migrating" for each in left):
        return answer
    if not (due := [each for each in idle if each["id"] not in tried]):
        raise Failed(f"the live migration has failed for {', '.join(each['id'] for each in idle)}")
    nova.act(due[0], "os-migrateLive", host=None, block_migration="auto")
    return {**answer, "started": due[0]["id"]}


def end(nova: Nova, host: str, reason: str = REASON) -> Record:
    """Enables the node when it reports. Answers with any other `reason`, for which it stays disabled."""
    service = nova.services().get(host)
    if not service or service["status"] == "enabled":
        return {}
    if not (service["disabled_reason"] or "").startswith(reason):
        return {"reason": service["disabled_reason"] or "no reason given"}
    if age(service["updated_at"]) > stages.OVERDUE:
        return {"error": "it doesn't report to Nova"}
    nova.enable(service)
    return {}


def main() -> None:
    """Reads the request and carries it out."""
    request = json.load(sys.stdin)
    try:
        nova, host = Nova(request, request["password"], request["patience"]), request["host"]
        if request["action"] == "drain":
            answer = drain(nova, host, request["tried"], request["reason"])
        else:
            answer = look(nova, host) if request["action"] == "look" else end(nova, host, request["reason"])
    except (Failed, OSError) as error:
        answer = {"error": str(error)}
    print(json.dumps(answer))


if __name__ == "__main__":
    main()
