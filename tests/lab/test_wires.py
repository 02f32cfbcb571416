"""No password and no token crosses a wire in clear text. Captured on all links and the loopback of all nodes."""

import json
import os
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from . import sniffer
from .conftest import QUORATE, Site
from .test_openstack import NODES, stock_client


@contextmanager
def listening(site: Site, node: str, texts: dict[str, str]) -> Iterator[dict[str, Any]]:
    """Searches a node's packets. After the block, the result has the answer. It is empty if the node was lost."""
    result: dict[str, Any] = {}
    source = shlex.quote(Path(sniffer.__file__).read_text())
    argv = [QUORATE, "lab", "ssh", "--file", site.file, node, "--", "python3", "-c", source]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin and process.stdout
        process.stdin.write(json.dumps(texts) + "\n")
        process.stdin.flush()
        assert process.stdout.readline() == "listening\n"
        yield result
        process.stdin.close()
        result |= json.loads(process.stdout.read() or "{}")


@pytest.mark.long
def test_no_password_and_no_token_crosses_a_wire_in_clear_text(openstack: Site, tmp_path: Path) -> None:
    openstack.await_ready()
    files = (openstack.state / "secrets").iterdir()
    secrets = {file.name: file.read_text().strip() for file in files if file.name.startswith(("sql-", "identity-"))}
    texts = {name: text for name, text in secrets.items() if text.isalnum() or "\n" not in text}
    assert {"identity-admin", "identity-image", "sql-identity", "sql-image"} <= texts.keys()
    (tmp_path / "image").write_bytes(os.urandom(1 << 20))
    with ExitStack() as stack:
        heard = {node: stack.enter_context(listening(openstack, node, texts | {"a token": "gAAAAA"})) for node in NODES}
        openstack.quorate("apply")
        image = stock_client(openstack, "image", "create", "--file", str(tmp_path / "image"), "wires")
        stock_client(openstack, "image", "list")
        report = openstack.json("drill", "power-loss", "--on", "active:database", "--quick", status=None)
    assert image["name"] == "wires"
    assert report["lost"] == 0
    for node in set(NODES) - set(report["nodes"]):
        assert heard[node]["found"] == [], node
        assert heard[node]["count"] > 1000 > heard[node]["lost"], f"{node}: {heard[node]}"
