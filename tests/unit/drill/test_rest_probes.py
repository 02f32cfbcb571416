"""The probes of HTTP services against a real HTTPS server: their records must match the data of the server."""

import asyncio
import dataclasses
import json
import socket
import stat
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from quorate.design.model import ServiceDesign
from quorate.drill.clients import ledger, probing
from quorate.drill.clients.ledger import Ledger
from quorate.drill.clients.probe import Probe, ProbeContext
from quorate.drill.clients.probing import Probing
from quorate.drill.clients.record import Outcome, Record
from quorate.drill.probes import compute, identity, image, rest
from quorate.drill.probes.by_service import PROBES
from quorate.errors import HostError
from quorate.hosts import Host

from .ledgers import sound
from .openstack_server import PAGE, PASSWORD, Server, issue

RATE = 10.0
SERVICES = ("identity", "image", "placement", "compute")
WRITE = {
    "identity": "POST /v3/groups",
    "image": "PUT /v2/images",
    "placement": "PUT /traits",
    "compute": "POST /v2.1/os",
}


@pytest.fixture(scope="session")
def certificates(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    return issue(tmp_path_factory.mktemp("tls"))


@pytest.fixture
def server(certificates: tuple[Path, Path]) -> Iterator[Server]:
    server = Server(certificates[1])
    yield server
    server.stop()


@pytest.fixture
def context_of(server: Server, certificates: tuple[Path, Path], tmp_path: Path) -> Callable[[str], ProbeContext]:
    async def nobody() -> Host:
        raise AssertionError("these probes go through the front only")

    def of(name: str) -> ProbeContext:
        services = {
            each: ServiceDesign(each, IPv4Address("127.0.0.1"), server.port, (), (), "front-address", None)
            for each in (*SERVICES, "dashboard")
        }
        secrets = {"identity-admin": PASSWORD}
        return ProbeContext(
            services[name], "quorate_drill_1", tmp_path, nobody, secrets.__getitem__, certificates[0], services
        )

    return of


Happens = Callable[[Probing], Awaitable[None]]


def drilled(probe: Probe, context: ProbeContext, happens: Happens, timeout: float = 2.0) -> tuple[Record, Ledger]:
    """The record and the ledger of a probe, with an event under load."""

    async def drill() -> tuple[Record, Ledger]:
        await probe.prepare()
        config = probe.config(RATE)
        assert isinstance(config, rest.Config)
        # Also on a busy machine: operations that weren't sent in time say nothing about the server.
        config = dataclasses.replace(config, timeout=timeout, connect_timeout=30.0, in_flight=1000)
        async with probing.running(context.service.name, probe.module, config, context.folder) as running:
            assert await running.steady(0.3, time.time(), 15), running.last_error()
            await until(running, lambda record: outcomes(record)[Outcome.ACKNOWLEDGED] > PAGE)
            await happens(running)
            record = await running.stop()
        found = ledger.compare(record, await probe.read_back())
        await probe.revoke_access()
        return record, found

    return asyncio.run(drill())


def outcomes(record: Record) -> Counter[Outcome]:
    return Counter(write.outcome for write in record.writes)


async def until(running: Probing, happened: Callable[[Record], bool]) -> None:
    async with asyncio.timeout(30):
        while not happened(running._reader.record()):  # noqa: ASYNC110  (another process writes it)
            await asyncio.sleep(0.02)


async def nothing(_: Probing) -> None:
    pass


def until_seen(server: Server, kind: str, trouble: str, outcome: Outcome) -> Happens:
    """Makes one kind of request fail until the probe has recorded such an outcome, and then repairs it."""

    async def happens(running: Probing) -> None:
        server.cloud.trouble[kind] = trouble
        await until(running, lambda record: outcome in outcomes(record))
        server.cloud.trouble.clear()
        server.cloud.released.set()
        assert await running.steady(0.3, time.time(), 15), running.last_error()

    return happens


@pytest.mark.parametrize("name", SERVICES)
def test_steady_service(name: str, context_of: Callable[[str], ProbeContext], server: Server) -> None:
    context = context_of(name)
    probe = PROBES[name](context)
    record, found = drilled(probe, context, nothing)
    assert record.complete
    assert outcomes(record) == {Outcome.ACKNOWLEDGED: len(record.writes)}
    assert sound(found) and found.acknowledged == len(record.writes) > PAGE, "more than one page of the list"
    asyncio.run(probe.erase())
    cloud = server.cloud
    assert not (cloud.groups or cloud.images or cloud.domains or cloud.traits or cloud.aggregates)
    assert PASSWORD not in context.record.read_text() + (context.folder / f"{name}.log").read_text()


@pytest.mark.parametrize(
    ("name", "trouble", "outcome"),
    [
        ("identity", "403", Outcome.REFUSED),
        ("identity", "409", Outcome.UNKNOWN),
        ("identity", "503", Outcome.UNKNOWN),
        ("identity", "drop", Outcome.UNKNOWN),
        ("identity", "drop-after", Outcome.UNKNOWN),
        ("identity", "hang", Outcome.UNKNOWN),
        ("image", "413", Outcome.REFUSED),
        ("image", "drop-after", Outcome.UNKNOWN),
        ("placement", "409", Outcome.UNKNOWN),
        ("placement", "drop-after", Outcome.UNKNOWN),
        ("compute", "403", Outcome.REFUSED),
        ("compute", "drop-after", Outcome.UNKNOWN),
    ],
)
def test_the_outcome_of_a_write(
    name: str, trouble: str, outcome: Outcome, context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    context = context_of(name)
    record, found = drilled(PROBES[name](context), context, until_seen(server, WRITE[name], trouble, outcome))
    # On a busy machine an operation may never be sent. It says nothing about the failure.
    assert {write.outcome for write in record.writes if write.sent is not None} == {Outcome.ACKNOWLEDGED, outcome}
    assert sound(found)
    if trouble == "drop-after":
        assert found.unknown_found and not found.unknown_missing


@pytest.mark.parametrize(("name", "step"), [("identity", "POST /v3/auth/tokens"), ("image", "POST /v2/images")])
def test_a_failure_before_the_write_means_refused(
    name: str, step: str, context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    context = context_of(name)
    record, found = drilled(PROBES[name](context), context, until_seen(server, step, "drop", Outcome.REFUSED))
    assert Outcome.UNKNOWN not in outcomes(record)
    assert sound(found)
    assert all(write.sent is None for write in record.writes if write.outcome is Outcome.REFUSED)


def test_a_connection_without_an_answer_is_tried_again(certificates: tuple[Path, Path]) -> None:
    """As while the address moves. Nothing was sent, so the request is refused in the end."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        client = rest.Rest(f"https://127.0.0.1:{silent.getsockname()[1]}", str(certificates[0]), 3.0, 0.2)
        with pytest.raises(rest.Failed) as failed:
            asyncio.run(client.ask("POST", "/v3/groups", 201))
        assert failed.value.outcome is Outcome.REFUSED
        silent.setblocking(False)
        for _ in range(2):
            silent.accept()[0].close()


@pytest.mark.parametrize("name", SERVICES)
def test_operations_without_a_server_are_refused(
    name: str, context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    async def happens(running: Probing) -> None:
        server.stop()
        await until(running, lambda record: Outcome.REFUSED in outcomes(record))
        server.start()
        assert await running.steady(0.3, time.time(), 15), running.last_error()

    context = context_of(name)
    record, found = drilled(PROBES[name](context), context, happens)
    assert sound(found)
    refused = [write for write in record.writes if write.outcome is Outcome.REFUSED]
    assert all("was not sent" in write.detail for write in refused)


@pytest.mark.parametrize("name", SERVICES)
def test_deleted_objects_are_found(name: str, context_of: Callable[[str], ProbeContext], server: Server) -> None:
    async def happens(_: Probing) -> None:
        cloud = server.cloud
        with cloud.lock:
            cloud.groups = [group for group in cloud.groups if group[1] != "3"]
            by_name = {image["name"]: id_ for id_, image in cloud.images.items()}
            cloud.traits = {each for each in cloud.traits if not each.endswith("_3")}
            cloud.aggregates = {id_: each for id_, each in cloud.aggregates.items() if not each.endswith("_3")}
            if name == "image":
                cloud.data[by_name["3"]] = image.content(4)
                del cloud.data[by_name["5"]]
        if name == "identity":
            (domain,) = cloud.domains
            cloud.groups.append((domain, "999999"))

    context = context_of(name)
    _, found = drilled(PROBES[name](context), context, happens)
    assert found.lost == ((3, 5) if name == "image" else (3,))
    assert found.never_sent == ((999999,) if name == "identity" else ())


def test_an_image_without_download_is_acknowledged_but_not_served(
    context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    context = context_of("image")

    async def happens(running: Probing) -> None:
        server.cloud.trouble["GET /v2/images/"] = "404"
        assert not await running.steady(0.3, time.time(), 1)
        assert "not read back" in running.last_error()
        server.cloud.trouble.clear()

    record, found = drilled(PROBES["image"](context), context, happens)
    assert outcomes(record) == {Outcome.ACKNOWLEDGED: len(record.writes)}
    assert not all(write.served for write in record.writes)
    assert sound(found)


def test_the_aggregates_are_read_although_nova_fails_once(
    context_of: Callable[[str], ProbeContext], server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(compute, "PAUSE", 0.01)
    server.cloud.aggregates = {1: "quorate_drill_1_7", 2: "of_a_user"}
    server.cloud.trouble["GET /v2.1/os-aggregates"] = "500"
    server.cloud.passing.add("GET /v2.1/os-aggregates")
    assert asyncio.run(PROBES["compute"](context_of("compute")).read_back()).numbers == [7]
    assert not server.cloud.trouble


def test_a_rejected_token_is_renewed(context_of: Callable[[str], ProbeContext], server: Server) -> None:
    async def happens(running: Probing) -> None:
        server.cloud.tokens.clear()
        await until(running, lambda record: Outcome.REFUSED in outcomes(record))
        assert await running.steady(0.3, time.time(), 15), running.last_error()

    context = context_of("image")
    record, found = drilled(PROBES["image"](context), context, happens)
    assert sound(found) and Outcome.UNKNOWN not in outcomes(record)


def test_a_server_with_an_untrusted_certificate_gets_no_request(
    context_of: Callable[[str], ProbeContext], tmp_path: Path
) -> None:
    (tmp_path / "other").mkdir()
    other = dataclasses.replace(context_of("identity"), authority=issue(tmp_path / "other")[0])
    with pytest.raises(HostError, match="CERTIFICATE_VERIFY_FAILED"):
        asyncio.run(identity.Identity(other).prepare())


def test_the_number_of_operations_in_flight_is_limited(
    context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    context = context_of("identity")
    probe = identity.Identity(context)

    async def drill() -> Record:
        await probe.prepare()
        config = dataclasses.replace(probe.config(RATE), timeout=2.0, connect_timeout=30.0, in_flight=5)
        async with probing.running("identity", probe.module, config, context.folder) as running:
            assert await running.steady(0.3, time.time(), 15)
            server.cloud.trouble[WRITE["identity"]] = "hang"
            await until(running, lambda record: any("in flight" in write.detail for write in record.writes))
            server.cloud.released.set()
            server.cloud.trouble.clear()
            return await running.stop()

    record = asyncio.run(drill())
    assert outcomes(record)[Outcome.UNKNOWN] <= 5
    assert sound(ledger.compare(record, asyncio.run(probe.read_back())))


DASHBOARD_LOGIN = "POST /auth/login/"


def test_every_session_of_the_dashboard_is_found(context_of: Callable[[str], ProbeContext], server: Server) -> None:
    context = context_of("dashboard")
    probe = PROBES["dashboard"](context)
    record, found = drilled(probe, context, nothing)
    assert outcomes(record) == {Outcome.ACKNOWLEDGED: len(record.writes)}
    assert sound(found) and found.acknowledged == len(record.writes) == len(server.cloud.sessions)
    assert list(context.folder.glob("*.sessions")) == [], "a cookie gives administrator access"
    written = context.record.read_text() + (context.folder / "dashboard.log").read_text()
    assert not [secret for secret in (PASSWORD, *server.cloud.sessions) if secret in written]


def test_the_sessions_of_a_drill_are_deleted(context_of: Callable[[str], ProbeContext], server: Server) -> None:
    context = context_of("dashboard")
    (context.folder / "dashboard.sessions").write_text('[1, "one"]\n[2, "two"]\n')
    server.cloud.sessions |= {"one": "admin", "two": "admin", "other": "user"}
    asyncio.run(PROBES["dashboard"](context).erase())
    assert server.cloud.sessions == {"other": "user"}


def test_an_invalid_session_is_lost(context_of: Callable[[str], ProbeContext], server: Server) -> None:
    modes: list[int] = []
    context = context_of("dashboard")

    async def happens(running: Probing) -> None:
        await until(running, lambda record: outcomes(record)[Outcome.ACKNOWLEDGED] >= 5)
        (kept,) = context.folder.glob("*.sessions")
        modes.append(stat.S_IMODE(kept.stat().st_mode))
        cookies = dict(map(json.loads, kept.read_text().splitlines()))
        del server.cloud.sessions[cookies[2]]

    _, found = drilled(PROBES["dashboard"](context), context, happens)
    assert found.lost == (2,)
    assert modes == [0o600]


@pytest.mark.parametrize(
    ("kind", "trouble", "outcome"),
    [
        ("GET /auth/login/", "503", Outcome.REFUSED),
        ("GET /auth/login/", "drop", Outcome.REFUSED),
        (DASHBOARD_LOGIN, "503", Outcome.UNKNOWN),
        (DASHBOARD_LOGIN, "200", Outcome.UNKNOWN),
        (DASHBOARD_LOGIN, "drop-after", Outcome.UNKNOWN),
    ],
)
def test_the_outcome_of_a_log_in(
    kind: str, trouble: str, outcome: Outcome, context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    context = context_of("dashboard")
    record, found = drilled(PROBES["dashboard"](context), context, until_seen(server, kind, trouble, outcome))
    sent = {write.outcome for write in record.writes if write.sent is not None}
    assert sent == ({Outcome.ACKNOWLEDGED} if outcome is Outcome.REFUSED else {Outcome.ACKNOWLEDGED, outcome})
    assert sound(found)


@pytest.mark.parametrize("trouble", ["503", "500"])
def test_a_failing_dashboard_proves_no_session(
    trouble: str, context_of: Callable[[str], ProbeContext], server: Server
) -> None:
    """A session counts only if its page is shown, and not after a redirection to the form or an error."""
    context = context_of("dashboard")

    async def happens(_: Probing) -> None:
        server.cloud.trouble["GET /identity/"] = trouble

    record, found = drilled(PROBES["dashboard"](context), context, happens)
    assert len(found.lost) == len(record.writes) > 0
