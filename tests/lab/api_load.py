"""Uses the APIs without retries until its standard input closes; a program for the lab's network. It prints JSON."""

import json
import select
import sys
import time

import openstack
from keystoneauth1.exceptions import ClientException

READS = {
    "identity": "/users",
    "image": "/images",
    "network": "/networks",
    "compute": "/servers",
    "block_storage": "/volumes",
}

if __name__ == "__main__":
    cloud, count, failures = openstack.connect(api_timeout=60), 0, []
    requests = [("GET", getattr(cloud, name).get_endpoint().rstrip("/") + path) for name, path in READS.items()]
    requests.append(("PUT", f"{requests[2][1]}/{cloud.network.find_network('first').id}"))
    while not select.select([sys.stdin], [], [], 0.5)[0]:
        method, url = requests[(count := count + 1) % len(requests)]
        try:
            body = {"network": {"description": str(count)}} if method == "PUT" else None
            cloud.session.request(url, method, json=body)
        except ClientException as error:
            failures.append(f"{time.strftime('%T')} {method} {url}: {error}")
    print(json.dumps({"requests": count, "failures": failures}))
