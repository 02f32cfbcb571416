"""An API server in a real uWSGI with TLS, behind a real HAProxy: uploads and downloads as Glance has them."""

import contextlib
import hashlib
import os
import re
import socket
import ssl
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.certificates import issue
from tests.node_package import write_modules
from tests.ports import free_port
from tests.waiting import await_that

from quorate import node
from quorate.cluster.loading import load
from quorate.services import image
from quorate.services.parts import Part

from .balancing import Balancer

pytestmark = pytest.mark.needs("haproxy", "uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so")

CLUSTER = load(b"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: , identity: , image: }\n", "lab.yaml")
MEBIBYTES = 32

GLANCE = """
import hashlib, pathlib, uwsgi

CONF, RESERVED_STORES = None, {}
FOLDER = pathlib.Path(__file__).parents[2]
PIECE = bytes(range(256)) * 4096

def application(environ, start):
    path = environ["PATH_INFO"]
    if path == "/healthcheck":
        with open(FOLDER / "checks", "a") as checks:
            checks.write(".")
        start("200 OK", [])
        return [b"well"]
    if environ["REQUEST_METHOD"] == "GET":
        count = int(path.rpartition("/")[2])
        start("200 OK", [("Content-Length", str(len(PIECE) * count))] if "sized" in path else [])
        return (PIECE for _ in range(count))
    size, digest = 0, hashlib.sha256()
    (FOLDER / "begun").touch()
    try:
        while data := uwsgi.chunked_read():
            size, _ = size + len(data), digest.update(data)
    except OSError as error:
        (FOLDER / "failed").write_text(str(error))
        raise
    (FOLDER / "complete").touch()
    start("200 OK", [])
    return [f"{size} {digest.hexdigest()}".encode()]

def run_staging_cleanup():
    pass

def init_app():
    return application
"""
"""Stands for Glance: it reads uploads as Glance does, and sends pieces of a MiB."""
MODULES = {
    "glance/common/wsgi_app.py": GLANCE,
    "glance/context.py": "def get_ksa_client(context): pass",
    "glance/api/v2/image_data.py": "class ImageDataController:\n    def stage(self, req, image_id, data, size): pass",
    "glance_store/_drivers/rbd.py": "class Store:\n    add = get_connection = print",
    "oslo_concurrency/__init__.py": "",
    "oslo_concurrency/processutils.py": "def trycmd(): pass",
}
"""The same, with the targets of the launcher's patches."""


class Api:
    """uWSGI with the generated configuration of a service, except for its addresses and paths."""

    def __init__(self, folder: Path, part: Part, name: str, entry: str) -> None:
        issue(folder / "tls", name)
        for path, text in MODULES.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text)
        (folder / "entry.py").write_text(entry)
        write_modules(folder, "patches/launchers/image_api")
        files = {file.path: file for file in part.files["ctl1"]}
        ini = str(files[f"/etc/quorate/uwsgi/{name}-api.ini"].content[0])
        self.port = free_port()
        self.address = f"127.0.0.1:{self.port}"
        ini = re.sub(r"(?m)^http-socket = .*$", f"http-socket = {folder}/socket", ini)
        ini = re.sub(r"(?m)^https-socket = [\d.:]+", f"https-socket = {self.address}", ini)
        ini = ini.replace(f"/etc/quorate/tls/{name}.pem", str(folder / f"tls/{name}.pem"))
        ini = re.sub(r"(?m)^wsgi-file = .*$", f"wsgi-file = {folder}/entry.py", ini)
        ini = re.sub(r"(?m)^env = .*\n", "", ini) + f"pythonpath = {folder}\n"
        (folder / "api.ini").write_text(ini.replace("/run/quorate-", f"{folder}/"))
        self._log = folder / "log"
        with self._log.open("w") as log:
            self._process = subprocess.Popen(["uwsgi-core", "--ini", folder / "api.ini"], stdout=log, stderr=log)
        await_that(self._started, limit=60)

    def _started(self) -> bool:
        """Whether both workers have all their threads. A worker that is stopped before that crashes."""
        assert self._process.poll() is None, self._log.read_text()
        workers = re.findall(r"spawned uWSGI worker \d+ \(pid: (\d+), cores: (\d+)\)", self._log.read_text())
        return len(workers) == 2 and all(
            len(list(Path(f"/proc/{process}/task").iterdir())) >= int(threads) for process, threads in workers
        )

    def close(self) -> None:
        self._process.terminate()
        self._process.wait()


@pytest.fixture
def glance(tmp_path: Path) -> Iterator[Api]:
    assert CLUSTER.services.image
    folder = tmp_path / "glance"
    part = image.blueprint(CLUSTER.services.image, CLUSTER)
    with contextlib.closing(Api(folder, part, "image", node.source("patches/launchers/image_api"))) as api:
        yield api


@pytest.fixture
def balancer(tmp_path: Path, glance: Api, monkeypatch: pytest.MonkeyPatch) -> Iterator[Balancer]:
    monkeypatch.setattr(Balancer, "trusted", tmp_path / "glance/tls/ca.pem", raising=False)
    with contextlib.closing(Balancer(tmp_path, CLUSTER, [glance], certificate="image", name="image")) as balancer:
        yield balancer


def body(connection: ssl.SSLSocket) -> bytes:
    """The content of a successful answer."""
    answer = b"".join(iter(lambda: connection.recv(1 << 20), b""))
    head, _, content = answer.partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 200 "), head
    if b"\r\ntransfer-encoding: chunked" not in head.lower():
        return content
    pieces = []
    while size := int(content.partition(b"\r\n")[0], 16):
        start = content.index(b"\r\n") + 2
        pieces.append(content[start : start + size])
        content = content[start + size + 2 :]
    return b"".join(pieces)


UPLOAD = b"PUT /v2/images/1/file HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"


def chunk(content: bytes) -> bytes:
    return b"%x\r\n%s\r\n" % (len(content), content)


def test_a_large_upload_without_a_size_arrives_unchanged(balancer: Balancer) -> None:
    digest = hashlib.sha256()
    with balancer.connect() as client:
        client.settimeout(60)
        client.sendall(UPLOAD)
        for _ in range(MEBIBYTES):
            content = os.urandom(1 << 20)
            digest.update(content)
            client.sendall(chunk(content))
        client.sendall(chunk(b""))
        assert body(client) == f"{MEBIBYTES << 20} {digest.hexdigest()}".encode()


@pytest.mark.parametrize("mebibytes", [1, 32])
def test_an_upload_in_large_chunks_arrives_unchanged(glance: Api, tmp_path: Path, mebibytes: int) -> None:
    """Without HAProxy: the nodes' version keeps the client's chunks, but an older one on this machine splits them."""
    content = os.urandom(mebibytes << 20)
    trusted = ssl.create_default_context(cafile=tmp_path / "glance/tls/ca.pem")
    with trusted.wrap_socket(socket.create_connection(("127.0.0.1", glance.port), 60), server_hostname="image") as tls:
        tls.sendall(UPLOAD + chunk(content) * 3 + chunk(b""))
        assert body(tls) == f"{len(content) * 3} {hashlib.sha256(content * 3).hexdigest()}".encode()


@pytest.mark.parametrize("kind", ["sized", "unsized"])
def test_a_large_download_arrives_unchanged(balancer: Balancer, kind: str) -> None:
    with balancer.connect() as client:
        client.settimeout(60)
        client.sendall(f"GET /{kind}/{MEBIBYTES} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".encode())
        assert body(client) == bytes(range(256)) * 4096 * MEBIBYTES


class Slowly:
    """A client of uWSGI whose TLS records arrive in parts, as over a real network."""

    def __init__(self, api: Api, authority: Path) -> None:
        self._plain = socket.create_connection(("127.0.0.1", api.port), 30)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        trusted = ssl.create_default_context(cafile=str(authority))
        self._tls = trusted.wrap_bio(self._incoming, self._outgoing, server_hostname="image")
        while True:
            try:
                self._tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                self._plain.sendall(self._outgoing.read())
                self._incoming.write(self._plain.recv(1 << 16))
        self._plain.sendall(self._outgoing.read())

    def close(self) -> None:
        self._plain.close()

    def send(self, content: bytes) -> None:
        """Sends it in four parts. Each follows when uWSGI has read the one before."""
        self._tls.write(content)
        record = self._outgoing.read()
        part = len(record) // 4 + 1
        for start in range(0, len(record), part):
            self._plain.sendall(record[start : start + part])
            await_that(self._is_read)

    def _is_read(self) -> bool:
        """Whether the server's end has no unread data (proc_net_tcp.rst)."""
        server, client = (f":{end[1]:04X}" for end in (self._plain.getpeername(), self._plain.getsockname()))
        rows = [row.split() for row in Path("/proc/net/tcp").read_text().splitlines()[1:]]
        queues = {row[4] for row in rows if row[1].endswith(server) and row[2].endswith(client)}
        return {int(queue.partition(":")[2], 16) for queue in queues} == {0}

    def answer(self) -> bytes:
        """Everything until the server closes the connection."""
        while data := self._plain.recv(1 << 16):
            self._incoming.write(data)
        found = b""
        with contextlib.suppress(ssl.SSLWantReadError):
            while piece := self._tls.read(1 << 16):
                found += piece
        return found


def test_an_upload_passes_whose_records_arrive_in_parts(glance: Api, tmp_path: Path) -> None:
    """uWSGI's own function fails with `unable to receive chunked part`."""
    content = os.urandom(10_000)
    with contextlib.closing(Slowly(glance, tmp_path / "glance/tls/ca.pem")) as client:
        client.send(UPLOAD)
        for _ in range(5):
            client.send(chunk(content))
        client.send(chunk(b""))
        answer = client.answer()
    assert answer.endswith(f"50000 {hashlib.sha256(content * 5).hexdigest()}".encode())


def test_an_upload_that_ends_early_fails_at_once(glance: Api, tmp_path: Path) -> None:
    with contextlib.closing(Slowly(glance, tmp_path / "glance/tls/ca.pem")) as client:
        client.send(UPLOAD)
        client.send(b"2710\r\n" + bytes(5000))
        await_that((tmp_path / "glance/begun").exists)
    await_that((tmp_path / "glance/failed").exists, limit=30)
    assert not (tmp_path / "glance/complete").exists()


def test_old_tls_is_rejected(glance: Api) -> None:
    argv = ["openssl", "s_client", "-connect", glance.address, "-tls1_1", "-cipher", "ALL@SECLEVEL=0"]
    result = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
    assert "Cipher is (NONE)" in result.stdout, result.stdout


@pytest.mark.usefixtures("balancer")
def test_health_checks_leave_no_traceback_in_the_journal(tmp_path: Path) -> None:
    checks = tmp_path / "glance/checks"
    await_that(lambda: checks.exists() and checks.stat().st_size > 3)
    assert "write error" not in (tmp_path / "glance/log").read_text()
