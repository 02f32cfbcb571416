"""The requests that the metadata agent accepts, and its answers."""

import gzip
import http.client
import io
import socket
import subprocess
from types import SimpleNamespace

import pytest
import requests

from quorate.node.patches.launchers.metadata_agent import LARGEST, RULES, encode_answer, read_request


def post(body, length=None):
    return f"POST /password HTTP/1.1\r\ncontent-length: {length or len(body)}\r\n\r\n{body}".encode()


@pytest.mark.parametrize("sent", [b"GET / HTTP/1.0\r\n\r\n", post("x"), post("x" * (LARGEST // 2))], ids=len)
def test_a_valid_request_is_passed_on(sent):
    assert read_request(io.BytesIO(sent + b"next")) == sent


@pytest.mark.parametrize(
    "sent", [b"", post("")[:-2], post("x", 2), post("x", -1), post("x", "one"), post("x" * LARGEST)], ids=len
)
def test_others_are_refused(sent):
    assert read_request(io.BytesIO(sent)) is None


@pytest.mark.parametrize("data", [b"", "Grüße".encode("utf-16"), gzip.compress(b"\xff"), bytes(range(256))], ids=len)
def test_user_data_arrives_unchanged(data):
    of_nova = requests.Response()
    of_nova.status_code, of_nova.reason, of_nova.raw = 200, "OK", io.BytesIO(data)
    answer = http.client.HTTPResponse(SimpleNamespace(makefile=lambda _: io.BytesIO(encode_answer(of_nova))))
    answer.begin()
    assert (answer.status, answer.length, answer.read()) == (200, len(data), data)


@pytest.mark.needs("haproxy")
def test_the_proxy_s_headers_are_final(tmp_path):
    own = {"X-Forwarded-For": ["127.0.0.1"], "X-OVN-Network-ID": ["own"]}
    with socket.create_server(("127.0.0.1", 0)) as front, socket.create_server(("127.0.0.1", 0)) as agent:
        (tmp_path / "proxy").write_text(
            f"global\nmaxconn {9 + front.fileno()}\n"  # it also limits the numbers of HAProxy's descriptors
            f"listen proxy\nmode http\noption forwardfor\nbind fd@{front.fileno()}\n"
            f"server agent 127.0.0.1:{agent.getsockname()[1]}" + RULES % {"res_type": "Network", "res_id": "own"}
        )
        front.setblocking(False)  # HAProxy would hang in its second accept(2)
        agent.settimeout(60)
        with subprocess.Popen(["haproxy", "-q", "-f", tmp_path / "proxy"], pass_fds=[front.fileno()]) as proxy:
            client = http.client.HTTPConnection(*front.getsockname())
            try:
                client.request("GET", "/", headers=dict.fromkeys(own, "other"))
                with agent.accept()[0] as connection, connection.makefile("rb") as stream:
                    headers = http.client.parse_headers(io.BytesIO(read_request(stream).partition(b"\n")[2]))
            finally:
                client.close()
                proxy.kill()
    assert {name: headers.get_all(name) for name in own} == own
