"""A real Prometheus in the lab's network, with the files of `quorate monitoring`."""

import contextlib
import json
import subprocess

from quorate.lab import Lab
from tests.programs import need

from .conftest import running

CURL = ("curl", "--silent", "--noproxy", "*", "--data-urlencode")
ADDRESS = "127.0.0.1:9090"


@contextlib.contextmanager
def prometheus(site, folder):
    """Gives a function that returns the labels of a query's results."""
    need("prometheus")
    site.quorate("monitoring", str(folder))
    options = (f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data")

    def query(text):
        command = Lab(site.state / "lab").namespace.argv(*CURL, f"query={text}", f"http://{ADDRESS}/api/v1/query")
        answer = subprocess.run(command, capture_output=True, check=False).stdout
        return [each["metric"] for each in json.loads(answer)["data"]["result"]] if answer[:1] == b"{" else []

    with running("lab", "run", "--file", site.file, "--", "prometheus", *options, f"--web.listen-address={ADDRESS}"):
        yield query


def alerts(query, state):
    """Without those about space: a container has the disk of this machine."""
    found = query(f'ALERTS{{alertstate=~"{state}", alertname!="QuorateFilesystemFills"}}')
    return [(each["alertname"], each.get("member")) for each in found]
