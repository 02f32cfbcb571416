"""Where users' URLs lead Heat. All connections go to the test's own servers, on loopback."""

import functools
import http.server
import json
import socket
import sys
import threading
from types import SimpleNamespace

import pytest
import requests
import urllib3

from quorate.cluster.loading import load
from quorate.errors import InputError
from quorate.node.patches.corrections import template_sources
from quorate.node.patches.targets import install
from quorate.services import orchestration

MIRROR, INSIDE = "127.0.0.2", "127.0.0.1"
FILE = """
cluster: atlas
nodes: {ctl1: {bmc: {ipmi: 11.1.0.1}}, ctl2: {bmc: {ipmi: 11.1.0.2}}, ctl3: {bmc: {ipmi: 11.1.0.3}}}
networks:
  management: {cidr: 10.20.0.0/24, uses: [ssh, ring, api]}
  other: {cidr: 11.0.0.0/24, uses: [ring, replication]}
services: {database: , messaging: , identity: , orchestration: {template_sources: [SOURCES]}}
"""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked = True
        target = self.path.partition("?")[2]
        self.send_response(302 if target else 200)
        self.send_header("Location", target)
        self.end_headers()
        if target:
            self.rfile.read()  # its body ends only when the client leaves


@pytest.fixture
def servers():
    both = [http.server.ThreadingHTTPServer((each, 0), Handler) for each in (MIRROR, INSIDE)]
    for each in both:
        each.asked, each.url = False, "http://{}:{}/".format(*each.server_address)
        threading.Thread(target=each.serve_forever, args=(0.01,)).start()
    yield both
    for each in both:
        each.shutdown()
        each.server_close()


@pytest.fixture
def heat(monkeypatch, tmp_path):
    """Stands for Heat's two modules. The libraries are real."""
    cluster = load(FILE.replace("SOURCES", f"{MIRROR}, 10.0.0.0/8, 10.20.0.80").encode(), "")
    (tmp_path / "rules").write_text(orchestration.sources(cluster.services.orchestration, cluster))
    monkeypatch.setattr(template_sources, "RULES", tmp_path / "rules")
    monkeypatch.setenv("no_proxy", "*")
    get = functools.partial(requests.get, timeout=20)
    stub = SimpleNamespace(get=get, URLFetchError=PermissionError, get_keystone_plugin_loader=print)
    for name in ("urlfetch", "auth_plugin"):
        monkeypatch.setitem(sys.modules, f"heat.common.{name}", stub)
    for owner, name in (
        (requests.Session, "send"),
        (requests.sessions.SessionRedirectMixin, "get_redirect_target"),
        (urllib3.util.connection, "create_connection"),
    ):
        monkeypatch.setattr(owner, name, getattr(owner, name))
    install(template_sources)
    return stub


def test_only_public_and_listed_addresses_are_allowed(heat):
    allowed, others = "11.2.0.1 10.9.0.1 10.20.0.80", "11.0.0.11 11.1.0.1 10.20.0.11 192.168.0.1 100.64.0.1 0.0.0.0"
    assert [*filter(template_sources.is_allowed, f"{allowed} {others}".split())] == allowed.split()


def test_the_name_of_a_fence_device_counts(heat):
    template_sources.RULES.write_text(json.dumps({"own": [], "names": ["localhost"], "allowed": ["127.0.0.0/8"]}))
    assert [*map(template_sources.is_allowed, (MIRROR, INSIDE))] == [True, False]


@pytest.mark.parametrize("host", [INSIDE, "localhost", "127.1", "2130706433"])
def test_no_name_or_redirect_leads_inside(heat, servers, host):
    mirror, inside = servers
    for way in ("", f"{mirror.url}?"):
        with pytest.raises(PermissionError, match="template_sources"):
            heat.get(way + inside.url.replace(INSIDE, host))
    assert not inside.asked
    assert heat.get(f"{mirror.url}?{mirror.url}").ok
    assert requests.get(inside.url, timeout=20).ok, "Heat's own requests are free"


def test_a_name_cannot_change_after_its_check(heat, servers, monkeypatch):
    answers, resolve = [INSIDE, MIRROR], socket.getaddrinfo
    monkeypatch.setattr(
        socket, "getaddrinfo", lambda it, *rest: resolve(answers.pop() if it == "a.test" else it, *rest)
    )
    assert heat.get(servers[0].url.replace(MIRROR, "a.test")).ok


def test_a_remote_stack_has_the_same_limits(heat, servers):
    with requests.Session() as session:
        heat.get_keystone_plugin_loader("", SimpleNamespace(session=session))
        assert session.get(servers[0].url).ok
        with pytest.raises(template_sources.Forbidden):
            session.get(servers[1].url)


def test_a_source_is_an_address():
    with pytest.raises(InputError, match="neither an IPv4 address nor a network"):
        load(FILE.replace("SOURCES", "mirror.example.org").encode(), "")
