"""What a service leaves behind is found on the hosts, named in the plan, and removed in a safe order."""

import asyncio
import json
from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.converge import plan
from quorate.design import Design, work_out
from quorate.hosts import Result
from quorate.hosts.facts import HostState, OwnFile
from quorate.node.inspection import files as inspect_files
from quorate.services import SERVICES
from quorate.steps.removal import leftovers
from quorate.steps.removal.leftovers import PLACES, RemoveAccounts, RemoveFiles
from quorate.steps.step import Phase

NODES = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: "
KEYS = {"object-store": "{gateways: [https://10.20.0.211]}"}
WHOLE = "{" + ", ".join(f"{name}: {KEYS.get(name, '')}" for name in SERVICES) + "}"
OPERATORS = (
    "/etc/glance/own.conf",
    "/etc/nagios/quorate-own.conf",
    "/etc/quorate/own.conf",
    "/etc/quorate/prod.quorate/secrets/own.conf",  # the operator's machine may be one of the nodes
    "/etc/quorate-lab/own.conf",
)
"""Files that aren't Quorate's."""


def design(services: str) -> Design:
    return work_out(load(f"{NODES}{services}\n".encode(), "lab.yaml"))


def secret(name: str) -> bytes:
    return f"the secret {name.removeprefix('other-')}".encode()


@pytest.fixture(scope="module")
def view(tmp_path_factory: pytest.TempPathFactory) -> dict[str, HostState]:
    """Hosts with all services, as the program that runs on them reads them."""
    found = {}
    for name, host in design(WHOLE).hosts.items():
        root = tmp_path_factory.mktemp(name)
        others = dict.fromkeys(OPERATORS, "command=/usr/lib/quorate/fence-peer")
        texts = {file.path: "".join(map(str, file.content)) for file in host.files}
        files = {path: text for path, text in texts.items() if text}  # `apply` writes no empty list of own files
        for path, text in (files | others).items():
            Path(f"{root}{path}").parent.mkdir(parents=True, exist_ok=True)
            Path(f"{root}{path}").write_text(text)
        own = inspect_files.own([f"{root}{place}" for place in PLACES])
        found[name] = HostState(
            name,
            own={
                path.removeprefix(str(root)): OwnFile(
                    tuple(each["sql"]), tuple(each["identity"]), tuple(each["domains"])
                )
                for path, each in own.items()
            },
        )
    return found


def due(services: str, view: dict[str, HostState]) -> dict[str, str]:
    steps = leftovers.steps(design(services), secret)
    return {
        each.step.host or "cluster": each.why
        for phase in (Phase.ACCOUNTS, Phase.LEFTOVERS)
        for each in plan.differing(steps, view, phase)
    }


def test_nothing_of_a_declared_service_is_removed(view: dict[str, HostState]) -> None:
    assert due(WHOLE, view) == {}


def test_only_quorate_s_files_count(view: dict[str, HostState]) -> None:
    assert not {path for path in view["ctl1"].own if "own.conf" in path}
    secrets = {f.path for f in design(WHOLE).hosts["ctl1"].files if f.mode & 0o044 == 0 or f.mode == 0o640}
    assert secrets - view["ctl1"].own.keys() == {"/etc/corosync/authkey", "/var/lib/rabbitmq/.erlang.cookie"}


def test_a_removed_service_leaves_no_password_and_no_account(view: dict[str, HostState]) -> None:
    found = due("{database: , messaging: , identity: }", view)
    assert found["cluster"] == (
        "in the database: barbican, cinder, glance, heat, horizon, neutron, nova, nova_api, nova_cell0, octavia, "
        "placement; "
        "in Identity: barbican, cinder, glance, heat, neutron, nova, octavia, placement, radosgw, the domain heat"
    )
    for host in ("ctl1", "ctl2"):
        assert {"/etc/glance/glance-api.conf", "/etc/drbd.d/image.res", "/etc/nova/nova.conf"} <= set(
            found[host].split(", ")
        )
        assert "keystone" not in found[host]


def test_a_service_that_left_one_host_keeps_its_account(view: dict[str, HostState]) -> None:
    rest = WHOLE.replace("placement: ", "placement: {on: [ctl1, ctl2]}")
    files = ("/etc/placement/placement.conf", "/etc/quorate/tls/placement.pem", "/etc/quorate/uwsgi/placement-api.ini")
    assert due(rest, view) == {"ctl3": ", ".join(files)}


class Host:
    """Records what runs on a host. DRBD is active with minor 2."""

    def __init__(self) -> None:
        self.ran: list[str] = []
        self.requests: list[dict[str, object]] = []
        self.name = "ctl1"

    async def host(self, _: str) -> "Host":
        return self

    async def run(self, *argv: str, input: str = "", **_: object) -> Result:  # noqa: A002
        self.ran.append(" ".join(argv) + input)
        drbd = " 2: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n"
        output = {"sed": "2" if argv[-1].endswith("image.res") else "0", "cat": drbd}.get(argv[0], "")
        return Result(0, output, "", 0.0)

    async def python(self, _: str, request: dict[str, object], **__: object) -> dict[str, object]:
        json.dumps(request)
        self.requests.append(request)
        return {"done": []}


def carry_out(kind: type, services: str, view: dict[str, HostState]) -> Host:
    host = Host()
    step = next(each for each in leftovers.steps(design(services), secret) if isinstance(each, kind))
    asyncio.run(step.do(host, view, lambda _: None))
    return host


def test_accounts_are_removed_in_the_database_and_in_identity(view: dict[str, HostState]) -> None:
    host = carry_out(RemoveAccounts, WHOLE.replace("placement: , compute: ,", ""), view)
    assert any("DROP USER IF EXISTS 'placement'@'%';\n" in line for line in host.ran)
    assert [request["removed"] for request in host.requests] == [["nova", "placement"]]


def test_users_that_a_removed_service_has_created_can_t_log_in(view: dict[str, HostState]) -> None:
    host = carry_out(RemoveAccounts, WHOLE.replace("orchestration: ,", ""), view)
    assert [(request["removed"], request["disabled"]) for request in host.requests] == [(["heat"], ["heat"])]


def test_keys_go_before_the_file_that_shows_whose_they_are(view: dict[str, HostState]) -> None:
    host = carry_out(RemoveFiles, "{database: }", view)
    removed = [line for line in host.ran if line.startswith("rm ")]
    assert "/etc/keystone/fernet-keys" in removed[0]
    assert "/var/lib/rabbitmq/.erlang.cookie" in removed[0]
    assert "/etc/keystone/keystone.conf" in removed[1]
    assert any(line.startswith("systemctl disable --now") and "memcached" in line for line in host.ran)
    assert "crm_resource --wait" in host.ran[0], "Pacemaker stops the services first"


def test_a_file_that_drbd_still_uses_stays(view: dict[str, HostState]) -> None:
    host = carry_out(RemoveFiles, "{database: }", view)
    assert not any("image.res" in line for line in host.ran if line.startswith("rm "))


def test_own_files_leave_with_their_service() -> None:
    host, listed = Host(), "/etc/quorate/files/identity"
    asyncio.run(leftovers.remove(host, [listed], lambda _: None))  # type: ignore[arg-type]
    assert host.requests == [{"list": listed, "paths": []}]
    assert host.ran[0] == f"rm -f -- {listed}"
