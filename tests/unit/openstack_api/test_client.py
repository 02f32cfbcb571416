"""What the SDK must not do behind the client's back, at a real HTTPS server."""

import asyncio
import logging
import signal
import subprocess
import sys
import threading
from ipaddress import IPv4Address

import pytest
from tests.unit.drill.openstack_server import PASSWORD, Handler, Server, issue

from quorate.design.model import ServiceDesign
from quorate.openstack_api import Failed, sdk
from quorate.openstack_api.client import Cloud
from quorate.progress import Silent

PATH, TOKEN = "/v2.1/os-aggregates", "POST /v3/auth/tokens"
INTERRUPTED = """
import asyncio, sys, types
import quorate.verify.run, quorate.drill.run.runner
from quorate.openstack_api.client import Cloud
assert not {"openstack", "keystoneauth1", "requests"} & {*sys.modules}
service = types.SimpleNamespace(address="127.0.0.1", port=sys.argv[1])
asyncio.run(Cloud({"identity": service}, "", sys.argv[2], None).once("identity", "GET", "/"))
"""


class Recording(Handler):
    def parse_request(self):
        is_valid = super().parse_request()
        self.seen.append(f"{self.command} {self.path}")
        self.ports.append(self.client_address[1])
        self.arrived.release()
        return is_valid

    def _answer(self, status, content):
        self._headers.append(("Location", self.path))
        super()._answer(status, content)


@pytest.fixture
def server(tmp_path):
    records = {"seen": [], "ports": [], "arrived": threading.Semaphore(0)}
    authority, certificate = issue(tmp_path)
    server = Server(certificate, type("Own", (Recording,), records))
    vars(server).update(records, authority=authority)
    yield server
    server.stop()


@pytest.fixture
def cloud(server):
    service = ServiceDesign("any", IPv4Address("127.0.0.1"), server.port, (), (), "", None)
    return Cloud(dict.fromkeys(("identity", "compute", "image"), service), PASSWORD, server.authority, Silent())


def post(cloud, name="a", service="compute"):
    return cloud.once(service, "POST", PATH, 200, json={"aggregate": {"name": name}})


@pytest.mark.parametrize("trouble", ["hang", "drop", "drop-after", "307", "409", "503", "504"])
def test_a_post_is_sent_once(server, cloud, monkeypatch, trouble):
    if trouble == "hang":
        monkeypatch.setattr(sdk, "TIMEOUT", 2.0)
    server.cloud.trouble[f"POST {PATH}"] = trouble
    with pytest.raises(Failed, match=f"POST {PATH}: ") as failed:
        asyncio.run(post(cloud, service="image"))  # the service for which the SDK has its own retries
    assert failed.value.status == (int(trouble) if trouble.isdigit() else None)
    assert server.seen == [TOKEN, f"POST {PATH}"]


def test_a_token_lasts_until_it_is_rejected_and_no_secret_is_logged(server, cloud, caplog):
    caplog.set_level(logging.DEBUG)
    for name in "ab":
        asyncio.run(post(cloud, name))
    expired = server.cloud.tokens.pop()
    asyncio.run(post(cloud, "c"))
    assert server.seen.count(TOKEN) == 2
    assert [*server.cloud.aggregates.values()] == [*"abc"]
    assert len(set(server.ports)) > 2, "connections aren't reused"
    assert PATH in caplog.text
    assert not [each for each in (PASSWORD, expired, *server.cloud.tokens) if each in caplog.text]


def test_the_settings_of_the_user_are_ignored(server, cloud, monkeypatch, tmp_path):
    (tmp_path / "clouds.yaml").write_text("clouds: [")
    monkeypatch.chdir(tmp_path)
    for name in ("OS_CLOUD", "OS_PASSWORD", "OS_CACERT", "OS_COMPUTE_API_VERSION", "REQUESTS_CA_BUNDLE"):
        monkeypatch.setenv(name, "wrong")
    for name in ("OS_AUTH_URL", "OS_COMPUTE_ENDPOINT_OVERRIDE", "https_proxy"):
        monkeypatch.setenv(name, f"https://127.0.0.1:{server.port}/wrong")
    monkeypatch.setenv("no_proxy", "")
    asyncio.run(post(cloud))
    assert server.seen == [TOKEN, f"POST {PATH}"]


def test_a_server_with_another_authority_gets_no_password(server, cloud, tmp_path):
    issue(tmp_path)  # replaces the CA
    with pytest.raises(Failed, match="CERTIFICATE_VERIFY_FAILED"):
        asyncio.run(post(cloud))
    assert not server.seen


def test_requests_wait_neither_for_each_other_nor_in_the_event_loop(server, cloud):
    server.cloud.trouble[f"POST {PATH}"] = "hang"

    async def run():
        hanging = [asyncio.create_task(post(cloud)) for _ in range(33)]  # more than asyncio's own pool has threads
        while server.seen.count(f"POST {PATH}") < len(hanging):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        assert await cloud.listed("compute", PATH, "aggregate") == []
        assert not any(each.done() for each in hanging)

    asyncio.run(asyncio.wait_for(run(), 25))
    assert server.seen.count(TOKEN) == 1


def test_the_sdk_is_loaded_late_and_ctrl_c_does_not_wait_for_it(server):
    server.cloud.trouble[TOKEN] = "hang"
    argv = [sys.executable, "-c", INTERRUPTED, str(server.port), server.authority]
    with subprocess.Popen(
        argv, stderr=subprocess.PIPE, text=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)
    ) as process:
        has_arrived = server.arrived.acquire(timeout=120)
        process.send_signal(signal.SIGINT)
        errors = process.communicate(timeout=20)[1]
    assert has_arrived, errors
    assert errors.endswith("KeyboardInterrupt\n")
