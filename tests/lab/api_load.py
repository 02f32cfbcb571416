"""Uses the APIs without retries until its standard input closes; a program for the lab's network.

It prints a line when it begins, and JSON at the end. Optional arguments are a user and a password.
"""

import json
import select
import sys
import time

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

if __name__ == "__main__":
    cloud, seconds, failures = openstack.connect(api_timeout=60), [], []
    if sys.argv[1:]:
        cloud = cloud.connect_as(username=sys.argv[1], password=sys.argv[2])
    reads = READS if cloud.has_service("network") else {"identity": READS["identity"]}
    requests = [("GET", Adapter.get_endpoint(getattr(cloud, name)).rstrip("/") + path) for name, path in reads.items()]
    if "network" in reads:
        requests.append(("PUT", f"{requests[2][1]}/{cloud.network.find_network('first').id}"))
    print("ready", flush=True)
    while not select.select([sys.stdin], [], [], 0.5)[0]:
        (method, url), began = requests[len(seconds) % len(requests)], time.monotonic()
        try:
            body = {"network": {"description": str(began)}} if method == "PUT" else None
            cloud.session.request(url, method, json=body)
        except ClientException as error:
            failures.append(f"{time.strftime('%T')} {method} {url}: {error}")
            print(failures[-1], file=sys.stderr)
        seconds.append(time.monotonic() - began)
    print(json.dumps({"requests": len(seconds), "slowest": round(max(seconds), 1), "failures": failures}))
