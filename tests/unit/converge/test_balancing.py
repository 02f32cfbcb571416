"""How a running cluster of an earlier release changes to TLS between HAProxy and its backends."""

import asyncio
import dataclasses
import re
from collections.abc import Iterable, Mapping

import pytest

from quorate.converge import plan
from quorate.hosts.facts import CommandOutput, HostState
from quorate.services import front
from quorate.services.front import plain_servers
from quorate.steps.pacemaker import balancing, restarts
from quorate.steps.pacemaker.balancing import RequireTlsOfServers, WriteBalancer
from quorate.steps.step import Phase

from .api_services import BEGUN, DESIGN, LATER, STEPS, settled
from .settled import MONITOR, Recorder

TRANSITION = balancing.transition(DESIGN)
BALANCING = [step for step in STEPS if isinstance(step, WriteBalancer)]
FILES = {step.host: step for step in BALANCING if step.path == front.CONFIGURATION}
(REQUIRE,) = (step for step in STEPS if isinstance(step, RequireTlsOfServers))
ALL = {server.address for server in TRANSITION.servers}
INIS = {file.path: str(file.content[0]) for file in DESIGN.hosts["ctl1"].files if "/uwsgi/" in file.path}


def view(
    balancer: str | None, *, earlier: Iterable[str] = (), started: Mapping[str, float] | None = None
) -> dict[str, HostState]:
    """The cluster with this configuration of HAProxy. `earlier` are hosts with the API servers' files of an earlier
    release; `started` has the time at which those of a host have started, or by address.
    """
    found = {}
    for name, state in settled().items():
        texts = {
            path: text.replace("https-socket", "http-socket") if name in earlier else text
            for path, text in INIS.items()
        }
        if balancer is not None:
            texts[front.CONFIGURATION] = balancer
        units = dict(state.units)
        for server in TRANSITION.servers:
            if server.host == name:
                when = (started or {}).get(server.address, (started or {}).get(name, LATER))
                units[server.unit] = dataclasses.replace(units[server.unit], started=when)
        found[name] = dataclasses.replace(state, texts=texts, units=units)
    return found


FINAL = FILES["ctl1"].content.decode()
EARLIER = re.sub(r" ssl verify required .*", "", FINAL)


def allowed(host: str, hosts: Mapping[str, HostState]) -> frozenset[str]:
    """The servers that HAProxy's new configuration reaches without TLS."""
    return plain_servers.find(FILES[host].wanted(hosts).decode())


def test_all_servers_of_the_design_are_known() -> None:
    identity, image = (
        [f"10.20.0.1{host}:{port}" for host in hosts] for port, hosts in ((5000, (1, 2, 3)), (9292, (1, 2)))
    )
    assert sorted(ALL) == sorted([*identity, *image])
    assert set(TRANSITION.balancers) == set(FILES) == {"ctl1", "ctl2", "ctl3"}


def test_an_earlier_release_gets_second_entries_until_its_servers_have_restarted() -> None:
    before = view(EARLIER, earlier=DESIGN.hosts)
    assert all(allowed(host, before) == ALL for host in FILES)
    transitional = FILES["ctl1"].wanted(before).decode()
    assert REQUIRE.differs(before) is None

    written = view(transitional, started=dict.fromkeys(DESIGN.hosts, BEGUN))
    assert allowed("ctl1", written) == ALL, "an interrupted run continues"
    assert REQUIRE.differs(written) is None

    halfway = view(transitional, started={"ctl1": LATER, "ctl2": BEGUN, "ctl3": BEGUN})
    assert allowed("ctl1", halfway) == {address for address in ALL if not address.startswith("10.20.0.11:")}

    restarted = view(transitional)
    assert "HAProxy on ctl1, ctl2, ctl3 still accepts backends" in REQUIRE.differs(restarted)
    assert FILES["ctl2"].wanted(restarted).decode() == FILES["ctl2"].content.decode()
    assert REQUIRE.differs(view(FINAL)) is None


def test_a_server_that_is_not_restarted_keeps_its_entry_and_is_named() -> None:
    """The active Glance, for which the operator chooses the time."""
    image = "10.20.0.11:9292"
    waiting = view(plain_servers.add(FINAL, ALL), started={image: BEGUN})
    assert allowed("ctl3", waiting) == {image}
    assert REQUIRE.differs(waiting)
    done = view(plain_servers.add(FINAL, {image}), started={image: BEGUN})
    assert REQUIRE.differs(done) is None, "a second run changes nothing"


@pytest.mark.parametrize("balancer", [None, FINAL])
def test_nothing_else_brings_an_entry_without_tls_back(balancer: str | None) -> None:
    """A new cluster, and one whose servers haven't read other changes of their files yet."""
    for hosts in (view(balancer, started=dict.fromkeys(DESIGN.hosts, BEGUN)), view(balancer, earlier=DESIGN.hosts)):
        assert not allowed("ctl1", hosts)
        assert REQUIRE.differs(hosts) is None


def test_a_server_that_is_off_starts_with_tls() -> None:
    hosts = view(plain_servers.add(FINAL, ALL), started=dict.fromkeys(DESIGN.hosts, BEGUN))
    units = {name: dataclasses.replace(unit, active="inactive") for name, unit in hosts["ctl2"].units.items()}
    hosts["ctl2"] = dataclasses.replace(hosts["ctl2"], units=units)
    assert allowed("ctl1", hosts) == {address for address in ALL if not address.startswith("10.20.0.12:")}


def test_the_last_entries_leave_after_the_restarts_of_the_same_run() -> None:
    phases = list(Phase)
    assert phases.index(REQUIRE.phase) > phases.index(Phase.RESTARTS)
    planned = plan.differing(STEPS, view(plain_servers.add(FINAL, ALL)), REQUIRE.phase)
    assert REQUIRE in [each.step for each in planned]


class Host(Recorder):
    async def put(self, path: str, content: bytes, **_: object) -> None:
        self.ran.append((("put", path), content))


def test_each_haproxy_gets_a_valid_file_before_its_reload() -> None:
    hosts = Host()
    asyncio.run(REQUIRE.do(hosts, view(plain_servers.add(FINAL, ALL)), lambda _line: None))  # type: ignore[arg-type]
    words = [argv[0] for argv, _ in hosts.ran if argv[0] in ("put", "haproxy", "systemctl")]
    assert words == ["put", "put", "haproxy", "systemctl"] * 3
    written = [bytes(content).decode() for argv, content in hosts.ran if argv == ("put", front.CONFIGURATION)]  # type: ignore[call-overload]
    assert written == [FILES[host].content.decode() for host in FILES]


def test_another_ca_is_accepted_until_all_servers_have_its_certificates() -> None:
    old, new = (f"-----BEGIN CERTIFICATE-----\n{name}\n-----END CERTIFICATE-----\n" for name in ("old", "new"))
    [step] = [each for each in BALANCING if (each.host, each.path) == ("ctl2", front.INTERNAL_CA)]
    step = dataclasses.replace(step, content=new.encode())

    def with_ca(text: str, **times: float) -> dict[str, HostState]:
        return {
            host: dataclasses.replace(state, texts={**state.texts, front.INTERNAL_CA: text})
            for host, state in view(FINAL, started=times).items()
        }

    assert step.wanted(with_ca(old)).decode() == new + old
    halfway = with_ca(new + old, ctl1=LATER, ctl2=BEGUN)
    assert step.wanted(halfway) == step.last(halfway) == (new + old).encode()
    assert REQUIRE.differs(halfway) is None
    restarted = with_ca(new + old)
    assert REQUIRE.differs(restarted)
    assert step.last(restarted).decode() == new
    assert REQUIRE.differs(with_ca(new)) is None
    both = tuple(dataclasses.replace(each, content=(new + old).encode()) for each in REQUIRE.files)
    assert dataclasses.replace(REQUIRE, files=both).differs(restarted) is None, "a rotation wants both"


def test_an_operator_is_told_about_a_server_without_tls() -> None:
    """The active Glance isn't restarted."""
    active = '<resource id="image-filesystem" role="Started" failed="false"><node name="ctl1"/></resource>'
    monitor = {"crm_mon": CommandOutput(0, MONITOR.replace("<resources/>", f"<resources>{active}</resources>"), "")}
    hosts = {host: dataclasses.replace(state, outputs=monitor) for host, state in view(EARLIER).items()}
    settings = "/etc/quorate/uwsgi/image-api.ini"
    written = dataclasses.replace(hosts["ctl1"].files[settings] or pytest.fail(), written=LATER + 1)
    hosts["ctl1"] = dataclasses.replace(hosts["ctl1"], files={**hosts["ctl1"].files, settings: written})
    [notice] = restarts.notices(DESIGN, hosts)
    assert "glance-api.service on ctl1" in notice
    assert notice.endswith(restarts.WITHOUT_TLS)
