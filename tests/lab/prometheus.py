"""A real Prometheus in the lab's network, with the files of `quorate monitoring`."""

import contextlib
import json
import subprocess

from tests.programs import need

from .conftest import running

GET = "import sys, httpx; print(httpx.get(sys.argv[1], params={'query': sys.argv[2]}, trust_env=False).text)"
ADDRESS = "127.0.0.1:9090"


@contextlib.contextmanager
def prometheus(site, folder):
    """Gives a function that returns the labels of a query's results."""
    need("prometheus")
    site.quorate("monitoring", str(folder))
    options = (f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data")

    def query(text):
        command = site.python("-c", GET, f"http://{ADDRESS}/api/v1/query", text)
        answer = subprocess.run(command, capture_output=True, check=False).stdout
        return [each["metric"] for each in json.loads(answer)["data"]["result"]] if answer[:1] == b"{" else []

    with running("lab", "run", "--file", site.file, "--", "prometheus", *options, f"--web.listen-address={ADDRESS}"):
        yield query


def alerts(query, state):
    """Without those about space: a container has the disk of this machine."""
    found = query(f'ALERTS{{alertstate=~"{state}", alertname!="QuorateFilesystemFills"}}')
    return [(each["alertname"], each.get("member")) for each in found]
