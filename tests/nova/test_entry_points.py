"""Nova's programs, with all their patches, while the controllers start. A server here is Identity and Placement."""

import json
import os
import subprocess
import sys
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

CONFIG = """
[DEFAULT]
transport_url = fake:/
[database]
connection = sqlite:///{folder}/cell
[api_database]
connection = sqlite:///{folder}/api
[placement]
auth_type = v3password
auth_url = {url}/v3
user_id = nova
password = any
"""
BEFORE = """
import runpy, sys, nova.cmd.{command} as command
from unittest import mock
from nova import config
from nova.scheduler.client import report
"""
COMPUTE = """
def main():
    config.parse_args(sys.argv)
    with mock.patch("time.sleep", lambda _: print("waits")):
        while True:
            report.SchedulerReportClient()
            print("has Placement")
command.main = main
runpy.run_module("quorate.node.patches.launchers.compute_node")
"""
WORKERS = """
from nova.db import migration
def parse_args(argv, parse=config.parse_args):
    parse(argv), migration.db_sync(database="api"), migration.db_sync(database="main")
config.parse_args = parse_args
launcher = mock.Mock(launch_service=lambda server, workers: (server.stop(), print(server.binary)))  # as the parent
with mock.patch("oslo_service.service.ProcessLauncher", return_value=launcher):
    runpy.run_module("quorate.node.patches.launchers.compute_workers")
"""
TOKEN = {"expires_at": "2100-01-01T00:00:00Z", "methods": ["password"]}
VERSION = {"id": "v1.0", "min_version": "1.0", "max_version": "1.39", "status": "CURRENT"}


def run(command, program, logins, placement=()):
    """Each list has the statuses of the answers. Placement's later ones are 200."""
    logins, placement = [*logins], [*placement]

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            catalog = [{"type": "placement", "endpoints": [{"interface": "internal", "url": f"{url}/placement"}]}]
            self.answer(logins.pop(0) if logins[1:] else logins[0], {"token": TOKEN | {"catalog": catalog}})

        def do_GET(self):
            own = VERSION | {"links": [{"rel": "self", "href": f"{url}/placement"}]}
            self.answer(placement.pop(0) if placement else 200, {"versions": [own]})

        def answer(self, status, content):
            self.send_response_only(status)
            self.send_header("X-Subject-Token", "any")
            self.end_headers()
            self.wfile.write(json.dumps(content if status < 300 else {}).encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server, tempfile.TemporaryDirectory() as folder:
        url = f"http://127.0.0.1:{server.server_port}"
        (config := Path(folder, "nova.conf")).write_text(CONFIG.format(folder=folder, url=url))
        threading.Thread(target=server.serve_forever).start()
        argv = [sys.executable, "-c", BEFORE.format(command=command) + program, f"--config-file={config}"]
        environment = {"PYTHONPATH": os.pathsep.join(sys.path)}
        try:
            return subprocess.run(argv, env=environment, capture_output=True, text=True, timeout=300, check=False)
        finally:
            server.shutdown()


class EntryPoints(unittest.TestCase):
    def test_nova_compute_waits_only_for_its_first_login(self):
        done = run("compute", COMPUTE, [503, 201, 201, 503], [503, 503])
        self.assertRegex(done.stdout, r"\A(waits\n){2,}has Placement\n", done.stderr)
        self.assertTrue(done.stdout.endswith("has Placement\n"))
        self.assertIn("ServiceUnavailable", done.stderr.splitlines()[-1])

    def test_the_conductor_and_the_scheduler_start_without_identity_and_stop(self):
        done = run("conductor", WORKERS, [503])
        started = [each for each in done.stdout.splitlines() if each.startswith("nova-")]
        self.assertEqual(["nova-conductor", "nova-scheduler"], started, done.stderr)

    def test_a_wrong_password_is_an_error(self):
        for command, program in (("compute", COMPUTE), ("conductor", WORKERS)):
            done = run(command, program, [401])
            self.assertEqual(1, done.returncode)
            self.assertIn("Unauthorized", done.stdout + done.stderr)
