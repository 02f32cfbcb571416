"""Stores of Cinder that a host doesn't reach, with real sockets."""

import socket
from dataclasses import replace

import pytest
from tests.unit.services.test_block_storage import cluster

from quorate.hosts.facts import Request
from quorate.hosts.inspection import host_state
from quorate.node.inspection import host as inspect
from quorate.steps.host.files import WriteFile
from quorate.steps.storage import volume_stores


@pytest.mark.parametrize(
    ("keys", "servers"),
    [
        ("store: drbd", set()),
        ("store: {nfs: {export: '[fd00::1]:/v'}}", {"[fd00::1]:2049"}),
        ("store: {nfs: {export: 'a:/v', mount_options: 'hard,port=2050'}}", {"a:2050"}),
        ("store: {nfs: {export: 'a:/v', mount_options: 'proto=rdma'}}", set()),
        ("backup: {s3: {backup_s3_endpoint_url: 'https://b'}}", {"b:443"}),
        ("backup: {s3: {backup_s3_endpoint_url: 'https://b', backup_s3_https_proxy: c}}", set()),
        ("backup: {s3: {backup_s3_endpoint_url: 'https://b:port'}}", set()),
    ],
)
def test_only_the_hosts_of_cinder_connect_to_its_stores(keys, servers) -> None:
    site = cluster(f"{{on: [ctl1, ctl2], {keys}}}")
    assert volume_stores.request(site, "ctl1").servers == servers
    assert volume_stores.request(site, "ctl3") == Request()


def test_an_unreachable_store_blocks_only_a_change_of_cinder(tmp_path, monkeypatch) -> None:
    file = tmp_path / "cinder.conf"
    file.write_text("old")
    monkeypatch.setattr(volume_stores, "CONFIG", str(file))
    same = WriteFile("ctl1", str(file), b"old", file.stat().st_mode & 0o777, file.owner(), file.group())
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        place = f"127.0.0.1:{server.getsockname()[1]}"
        site = cluster(f"{{backup: {{s3: {{backup_s3_endpoint_url: 'http://{place}'}}}}}}")

        def found(step):
            request = volume_stores.request(site, "ctl1") | Request(files=frozenset({str(file)}))
            state = host_state("ctl1", inspect.answer(request.as_json()))
            return [each.what for each in volume_stores.obstacles(site, state, [step])]

        (what,) = found(replace(same, content=b"new"))
        assert f"{place} (Connection refused)" in what
        assert not found(same)
        server.listen()
        assert not found(replace(same, content=b"new"))
