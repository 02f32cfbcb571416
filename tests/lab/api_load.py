"""Uses the APIs without retries until its standard input closes; a program for the lab's network.

It prints a line when it begins, and JSON at the end. Optional arguments are a user and a password.
"""

import json
import select
import sys
import time
from urllib.parse import urlsplit

import openstack
from keystoneauth1.adapter import Adapter
from keystoneauth1.exceptions import ClientException

READS = {
    "identity": "/users",
    "image": "/images",
    "network": "/networks",
    "compute": "/servers",
    "block_storage": "/volumes",
}
IDLE = 10
"""Seconds after which a connection isn't reused. HAProxy closes it at 10.7, and a request of that moment would fail."""

if __name__ == "__main__":
    cloud, seconds, failures, used = openstack.connect(api_timeout=60), [], [], {}
    if sys.argv[1:]:
        cloud = cloud.connect_as(username=sys.argv[1], password=sys.argv[2])
    reads = READS if cloud.has_service("network") else {"identity": READS["identity"]}
    requests = [("GET", Adapter.get_endpoint(getattr(cloud, name)).rstrip("/") + path) for name, path in reads.items()]
    if "network" in reads:
        requests.append(("PUT", f"{requests[2][1]}/{cloud.network.find_network('first').id}"))
    print("ready", flush=True)
    while not select.select([sys.stdin], [], [], 0.5)[0]:
        (method, url), began = requests[len(seconds) % len(requests)], time.monotonic()
        if began - used.get(port := urlsplit(url).port, 0) > IDLE:
            cloud.session.session.close()
        try:
            body = {"network": {"description": str(began)}} if method == "PUT" else None
            cloud.session.request(url, method, json=body)
        except ClientException as error:
            print(what := f"{time.strftime('%T')} {method} {url}: {error}", file=sys.stderr)
            failures.append((began, time.monotonic(), what))
        used[port] = time.monotonic()
        seconds.append(used[port] - began)
    print(json.dumps({"requests": len(seconds), "slowest": round(max(seconds), 1), "failures": failures}))
