"""Nova's entry point in a real uWSGI with the real eventlet. A small module stands for Nova."""

import subprocess
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from tests import uwsgi
from tests.node_package import COLD, NO_PATCH, write_modules
from tests.ports import free_port
from tests.waiting import await_that

from quorate import node
from quorate.cluster.loading import load
from quorate.services import compute

PACKAGES = "/usr/lib/python3/dist-packages"
NOVA = """
import eventlet
eventlet.monkey_patch()
from oslo_config import cfg
from oslo_log import log

conf = cfg.ConfigOpts()
log.register_options(conf)
conf([], default_config_files=[])
conf.set_override("use_stderr", True)
log.setup(conf, "nova")
logger = log.getLogger("nova")
eventlet.sleep(0)  # as a query, which Nova sends while it loads

def application(environ, start):
    for _ in range(20):
        logger.warning("a line of the log")
    start("200 OK", [])
    return [b"an answer"]
"""
"""It writes to the log for each request, as Nova does."""


@pytest.mark.needs(
    *uwsgi.PROGRAMS, "/usr/lib/python3/dist-packages/eventlet", "/usr/lib/python3/dist-packages/oslo_log"
)
def test_no_process_waits_for_the_log_of_another(tmp_path: Path) -> None:
    (tmp_path / "nova/wsgi").mkdir(parents=True)
    (tmp_path / "nova/wsgi/osapi_compute.py").write_text(NOVA)
    (tmp_path / "nova/compute").mkdir()
    methods = "get_vnc_console = get_console_output = get_diagnostics = get_instance_diagnostics = print"
    (tmp_path / "nova/compute/rpcapi.py").write_text(f"class ComputeAPI:\n    {methods}\n")
    (tmp_path / "nova/compute/api.py").write_text("class API:\n    evacuate = print\n")
    for module in ("exception", "objects", "servicegroup"):
        (tmp_path / f"nova/{module}.py").touch()
    write_modules(
        tmp_path,
        "patches/launchers/compute_api",
        COLD | dict.fromkeys(("patches/corrections/neutron_retries", "patches/safety/failed_cells"), NO_PATCH),
    )
    entry, port = tmp_path / "entry.py", free_port()
    entry.write_text(node.source("patches/launchers/compute_api"))
    services = "{database: , messaging: , identity: , image: , placement: , network: , compute: }"
    cluster = load(f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {services}\n".encode(), "lab.yaml")
    assert cluster.services.compute
    part = compute.blueprint(cluster.services.compute, cluster)
    argv = uwsgi.command(part, "compute-api", entry, f"127.0.0.1:{port}")

    def ask(_: int) -> bytes:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/", timeout=10) as answer:
            return bytes(answer.read())

    environment = {"PYTHONPATH": str(tmp_path), "QUORATE_NOVA_API": "nova.wsgi.osapi_compute"}
    log = tmp_path / "log"
    with log.open("w") as file, subprocess.Popen(argv, env=environment, stderr=file) as process:
        try:
            await_that(lambda: "spawned uWSGI worker 1 " in log.read_text() or process.poll() is not None)
            assert process.poll() is None, log.read_text()
            with ThreadPoolExecutor(8) as clients:
                answers = list(clients.map(ask, range(400)))
        finally:
            process.kill()
    assert answers == [b"an answer"] * 400
    assert log.read_text().count("a line of the log") == 400 * 20
