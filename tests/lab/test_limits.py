"""The reference cloud, seen from a host outside of it: the limits of its APIs, and its firewall."""

import contextlib
import json
import subprocess
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from tests import listening

from .conftest import EXAMPLES, Site
from .test_evacuation import Guest

REFUSED = """
import http.client, ssl, sys
trust = ssl.create_default_context(cafile=sys.argv[2])
for port, path, sent in ((5000, "/v3/auth/tokens", 0), (443, "/auth/login/", 0), (443, "/api/glance/images/", 16000)):
    client = http.client.HTTPSConnection(sys.argv[1], port, timeout=60, context=trust)
    client.request("POST", path, bytes(sent), {"Content-Length": str(8 << 30)})
    print((answer := client.getresponse()).status, answer.read().decode())
"""
OPEN = """
import socket, sys
from concurrent.futures import ThreadPoolExecutor
def answers(place):
    try: socket.create_connection(place.split(":"), 2).close()
    except OSError as error: return not isinstance(error, TimeoutError)
    return True
print(*(place for place, does in zip(sys.argv[1:], ThreadPoolExecutor(50).map(answers, sys.argv[1:])) if does))
"""
AS_A_DRILL = """
import asyncio, pathlib, subprocess, sys, types
from quorate.drill.run.broker_access import opened
from quorate.progress import Silent
from quorate.site import Site
async def main(site):
    async with site.hosts() as hosts:
        drill = types.SimpleNamespace(cluster=site.cluster, design=site.design, hosts=hosts)
        async with opened(drill, ["messaging"], Silent()):
            subprocess.run([sys.executable, "-c", *sys.argv[2:]], check=True)
asyncio.run(main(Site.open(pathlib.Path(sys.argv[1]))))
"""
DASHBOARD = """
import openstack, requests, sys
cloud, browser, url = openstack.connect(), requests.Session(), f"https://{sys.argv[1]}"
browser.trust_env, browser.verify = False, sys.argv[2]
def post(path, data, **more):
    browser.headers.update({"Referer": url, "X-CSRFToken": browser.cookies["csrftoken"]})
    answer = browser.post(url + path, data, allow_redirects=False, **more)
    assert answer.ok, answer.text
    return answer
browser.get(url + "/auth/login/")
post("/auth/login/", {"username": "admin", "password": cloud.auth["password"], "region": "default"})
browser.headers["X-Requested-With"] = "XMLHttpRequest"
about = {"name": "limits", "disk_format": "raw", "visibility": "private"}
image = cloud.image.get_image(post("/api/glance/images/", about, files={"data": bytes(32 << 20)}).json()["id"])
try: print(cloud.image.wait_for_status(image, "active", wait=120).size >> 20)
finally: cloud.image.delete_image(image)
"""
MEMBER = """
import contextlib, json, openstack, secrets, statistics, sys, time
admin, password = openstack.connect(), secrets.token_hex()
def median(request):
    times = [time.monotonic(), *(request() and time.monotonic() for _ in range(31))]
    return statistics.median(end - start for start, end in zip(times, times[1:]))
with contextlib.ExitStack() as stack:
    stack.callback(admin.identity.delete_user, user := admin.identity.create_user(name="limits", password=password))
    admin.identity.assign_project_role_to_user(admin.current_project_id, user, admin.identity.find_role("member"))
    member = admin.connect_as(username="limits", password=password)
    requests = {
        "login": lambda: member.session.auth.get_auth_ref(member.session),
        "servers": lambda: member.compute.get("/servers", raise_exc=True),
        "networks": lambda: member.network.get("/networks", raise_exc=True),
    }
    for _ in sys.stdin:
        print(json.dumps({name: median(each) for name, each in requests.items()}), flush=True)
"""
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}


def front(site: Site) -> tuple[str, Path]:
    return load(site.file.read_bytes(), "").public_host, site.state / "tls/ca.pem"


def outside(site: Site, program: str, *words: object) -> str:
    return subprocess.check_output(site.python("-c", program, *words), text=True, timeout=300)


def test_an_anonymous_client_cannot_send_a_large_body(reference: Site) -> None:
    assert outside(reference, REFUSED, *front(reference)).splitlines() == [
        *['413 {"error": {"code": 413, "message": "The body is larger than 4MiB."}}'] * 2,
        "413 Log in before you send a request of this size.",
    ]


def test_another_host_reaches_no_broker_and_only_ssh_of_compute_nodes(reference: Site) -> None:
    cluster = load(reference.file.read_bytes(), "")
    places = [f"{cluster.ssh_address(name)}:5671" for name in cluster.nodes]
    for name in cluster.compute_nodes:
        own = str(cluster.ssh_address(name))
        found = listening.sockets(reference.on(name, *listening.COMMAND))
        ports = {each.port for each in found if each.protocol == "tcp" and each.address in (own, *listening.ANYWHERE)}
        places += [f"{own}:{port}" for port in ports - {cluster.metrics_port} | {49152}]
    assert outside(reference, OPEN, *places).split() == [each for each in places if each.endswith(":22")]
    assert reference.on("ctl1", "python3", "-c", OPEN, *places).split() == places


@pytest.mark.long
def test_the_brokers_admit_a_drill_until_it_ends(reference: Site) -> None:
    brokers = [f"10.20.0.{number}:5671" for number in (11, 12, 13)]
    assert outside(reference, AS_A_DRILL, reference.file, OPEN, *brokers).split() == brokers
    assert not outside(reference, OPEN, *brokers).split()


@pytest.mark.long
def test_a_user_uploads_an_image_through_the_dashboard(reference: Site) -> None:
    assert outside(reference, DASHBOARD, *front(reference)) == "32\n"


@contextlib.contextmanager
def slow_clients(site: Site):
    """200 of them, from the address of the test's other requests: 120 at Keystone, the rest at Nova and Neutron."""
    command = site.python("-m", "tests.lab.slow_clients", *front(site), "5000,5000,5000,8774,9696", 200)
    with subprocess.Popen(command, cwd=EXAMPLES.parent, **PIPES) as clients:
        assert clients.stdout.readline() == "connected\n"
        yield
        assert clients.poll() is None


@pytest.mark.long
def test_slow_clients_at_most_double_the_time_of_a_member_s_requests(reference: Site) -> None:
    with subprocess.Popen(reference.python("-c", MEMBER), **PIPES) as member:

        def medians() -> dict[str, float]:
            print(file=member.stdin, flush=True)
            return json.loads(member.stdout.readline())

        medians()  # each process of a service is slow at first
        alone = medians()
        with slow_clients(reference):
            beside = medians()
    print(f"Seconds alone: {alone}\nBeside slow clients: {beside}")
    assert all(beside[name] <= 2 * alone[name] for name in alone)


@pytest.mark.long
def test_an_evacuation_keeps_its_objective_beside_slow_clients(reference: Site) -> None:
    reference.await_ready(but="A failed action")
    reference.on("ctl1", "crm_resource", "--cleanup")
    guest = Guest(reference)
    with slow_clients(reference):
        reference.quorate("drill", "power-loss", "--on=server", "--probe=block-storage", "--quick", "--patience=400")
    guest.assert_has_left()
