"""`quorate serve` and `quorate monitoring`: the live page, and the files for Prometheus and Grafana."""

import asyncio
import contextlib
import ipaddress
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.site import ClusterFile
from quorate.errors import InputError
from quorate.monitoring import grafana, prometheus
from quorate.monitoring.server import Server
from quorate.site import DEFAULT_FILE, Site


def serve(
    listen: Annotated[str, typer.Option(metavar="ADDRESS", help="An address or name of this machine.")] = "127.0.0.1",
    port: Annotated[int, typer.Option(min=0, max=65535, help="0 chooses a free one.")] = 8470,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Serve a read-only page with the live state of the cluster."""
    site = Site.open(file)
    try:
        server = Server(site, listen, port)  # outside of a lab's network
    except (OSError, TypeError) as error:
        raise InputError(
            f"can't listen: {error}", where=f"{listen}:{port}", todo="Change --listen or --port."
        ) from None
    with server, contextlib.suppress(KeyboardInterrupt):
        site.enter()
        if not ipaddress.ip_address(server.socket.getsockname()[0]).is_loopback:
            terminal.warn("the page has neither a password nor TLS.")
        terminal.out(f"Serving http://{listen}:{server.server_port}/ until Ctrl-C.")
        asyncio.run(server.run())


def monitoring(
    folder: Annotated[Path, typer.Argument(help="For the three files.", show_default=False)],
    force: Annotated[bool, typer.Option("--force", help="Replace files with other content.")] = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Write Prometheus's scrape configuration and alert rules, and a dashboard for Grafana."""
    site = Site.open(file)
    if site.cluster.metrics_port is None:
        todo = "Add `metrics_port: 9664`, and run `quorate apply`."
        raise InputError("the controllers have no exporter", where=str(file), todo=todo)
    files = {
        folder / "prometheus.yml": prometheus.configuration(site.cluster, site.design).encode(),
        folder / prometheus.RULES: prometheus.rules().encode(),
        folder / "dashboard.json": grafana.dashboard().encode(),
    }
    try:
        for path, content in files.items():
            if not force and path.exists() and path.read_bytes() != content:
                raise InputError("it has other content", where=str(path), todo="Choose another folder, or add --force.")
        folder.mkdir(parents=True, exist_ok=True)
        for path, content in files.items():
            path.write_bytes(content)
            terminal.out(path)
    except OSError as error:
        raise InputError(f"can't write there: {error.strerror}", where=str(error.filename)) from None
