"""Uses the APIs without retries until its standard input closes; a program for the lab's network.

It prints a line when it begins, and JSON at the end.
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
    requests = [("GET", Adapter.get_endpoint(getattr(cloud, name)).rstrip("/") + path) for name, path in READS.items()]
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
