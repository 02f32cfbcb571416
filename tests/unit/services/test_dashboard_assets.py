"""Horizon's static files, where no package has built them."""

import contextlib

import pytest

from quorate.cluster.loading import load
from quorate.node.patches import dashboard_assets
from quorate.services import dashboard
from quorate.services.openstack import own_files

from .balancing import Balancer, Server

FILE = b"cluster: c\nopenstack: 2026.1\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: , identity: , dashboard: }"


@pytest.mark.needs("haproxy")
@pytest.mark.usefixtures("certificates")
def test_they_come_from_the_server_of_the_page(tmp_path):
    def get(path, kind):
        with balancer.connect() as connection:
            connection.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\nAccept: {kind}\r\n\r\n".encode())
            assert b" 200 " in connection.recv(65536)
        return next(each for each in servers if each.requests and each.requests.pop())

    cluster = load(FILE, "")
    (backend,) = dashboard.blueprint(cluster.services.dashboard, cluster).backends
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(contextlib.closing(Server())) for _ in range(3)]
        balancer = stack.enter_context(contextlib.closing(Balancer(tmp_path, cluster, servers, assets=backend.assets)))
        for _ in servers:
            page = get("/", "text/html,*/*;q=0.8")
            assert len({get("/api/", "*/*") for _ in servers}) > 1
            assert {get("/static/a.css", "text/css") for _ in servers} == {page}


def test_a_changed_environment_setting_or_logo_needs_a_new_build(tmp_path, monkeypatch):
    assert str(dashboard_assets.OWN_FILES) == own_files.listing(dashboard.NAME, (), ()).path
    assert dashboard_assets.OWN_STATIC == own_files.STATIC
    settings, listing, logo, link = (tmp_path / name for name in ("settings", "listing", "logo", "link"))
    monkeypatch.setattr(dashboard_assets, "OWN_FILES", listing)
    monkeypatch.setattr("sys.prefix", str(link))
    listing.write_text(f"{logo}\n")
    seen = set()
    for change in (settings.write_text, logo.write_text, link.symlink_to):
        change("new")
        seen |= {dashboard_assets.version([settings]) for _ in range(2)}
    assert len(seen) == 3
