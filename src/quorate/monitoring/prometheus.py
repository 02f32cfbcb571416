"""Prometheus's configuration for a cluster. Pure."""

import io
from collections.abc import Iterable
from importlib import resources

from ruamel.yaml import YAML

from quorate.cluster.model import Cluster
from quorate.design.model import Design, HostDesign
from quorate.services import front

RULES = "alerts.yaml"


def configuration(cluster: Cluster, design: Design) -> str:
    """A complete prometheus.yml, with Quorate's exporters and HAProxy's own."""

    def job(name: str, port: int | None, hosts: Iterable[HostDesign]) -> dict[str, object]:
        nodes = [host.name for host in hosts if any(each.port == port for each in host.listeners)]
        targets = [
            {"targets": [f"{cluster.internal_address(node)}:{port}"], "labels": {"cluster": cluster.name, "node": node}}
            for node in nodes
        ]
        return {"job_name": name, "scrape_interval": "15s", "static_configs": targets}

    dedicated = (each for name, each in design.compute_hosts.items() if name not in design.hosts)
    jobs = (
        job("quorate", cluster.metrics_port, design.hosts.values()),
        job("quorate-haproxy", front.STATISTICS_PORT, design.hosts.values()),
        job("quorate-compute", cluster.metrics_port, dedicated),
    )
    text = io.StringIO()
    YAML().dump({"rule_files": [RULES], "scrape_configs": [each for each in jobs if each["static_configs"]]}, text)
    return text.getvalue()


def rules() -> str:
    """The alerts. They are the same for all clusters."""
    return resources.files(__package__).joinpath(RULES).read_text(encoding="utf-8")
