"""`plan` and `apply` on hosts with several problems each."""

import pytest
from tests.unit.hosts.machines import NO_PYTHON, Machines
from tests.unit.hosts.test_ssh import runs
from tests.unit.node.test_inspect import loop
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.hosts import Endpoint, Hosts, bare
from quorate.hosts.facts import Request
from quorate.hosts.inspection import inspect_host
from quorate.steps.obstacle import Obstructed

from .test_compute_nodes import CLUSTER, FILE

__all__ = ["loop"]

REFUSES = ": >/run/keys"


def run(folder, command, **setups):
    """No host has its addresses. None can install packages, so `apply` never changes this machine."""
    machines, file = Machines(folder), folder / "cloud.yaml"
    for name, host in CLUSTER.all_hosts.items():
        machines.add(name, "program apt-get false", "program dpkg false", setups.get(name, ""))
        (folder / f"{host.links['management'].address.ip}.sh").symlink_to(f"{name}.sh")
    nodes = ", ".join(f"ctl{number}: {{bmc: {{ipmi: 192.0.2.{number}}}}}" for number in (1, 2, 3))
    file.write_text(FILE.replace("[ctl1, ctl2, ctl3]", f"{{{nodes}}}"))
    assert CliRunner().invoke(commands("init"), ["init", "--file", str(file)]).exit_code == 0
    (folder / "cloud.quorate/ssh_config").write_text(machines.config.read_text())
    return CliRunner().invoke(commands(command), [command, "--file", str(file)])


@pytest.mark.parametrize("command", ["plan", "apply"])
def test_refused_logins_hide_no_other_problem(tmp_path, command):
    error = run(
        tmp_path, command, ctl1=NO_PYTHON, ctl2=REFUSES, ctl3=REFUSES, cmp1=REFUSES, cmp2="hostname x"
    ).exception
    assert isinstance(error, Obstructed)
    assert error.what.count("accepts none of your SSH keys") == 3
    assert "ctl1: it doesn't have the address 10.22.0.11" in error.what
    assert "ctl1: /dev/disk/by-partlabel/quorate-data: this device doesn't exist" in error.what
    assert "cmp2: its host name is 'x'" in error.what


def test_obstacles_of_controllers_and_compute_nodes_are_listed_once(tmp_path):
    error = run(tmp_path, "plan", ctl3=NO_PYTHON).exception
    assert error.what.count("doesn't have the address") == 8
    assert "Nothing was changed" in error.means


def test_a_plan_for_hosts_without_python_has_their_problems(tmp_path):
    done = run(tmp_path, "plan", **dict.fromkeys(CLUSTER.all_hosts, NO_PYTHON))
    assert done.exit_code == 0, done.exception
    assert done.stderr.count("doesn't have the address") == 8


@pytest.mark.needs("mkfs.ext4")
@pytest.mark.parametrize("content", ["true", "mkfs.ext4 -q -L 'a b' $0", "echo x | dd of=$0 seek=32767 conv=fsync"])
@runs
async def test_the_shell_finds_the_same_as_python(tmp_path, loop, content):
    machines = Machines(tmp_path)
    machines.add("a", "link eno1 10.20.0.11/24", devices=loop)
    request = Request(
        devices=frozenset({loop, "/dev/null", "/dev/none"}),
        addresses=frozenset({"10.20.0.11", "10.20.0.12"}),
        interfaces=frozenset({"eno1", "eno1p", "eno2"}),
        modules=frozenset({"drbd"}),
    )
    async with Hosts([Endpoint("a", "a")], machines.config) as hosts:
        await (await hosts.host("a")).run("sh", "-c", content, loop)
        found, _ = await bare.inspect(await hosts.host("a"), request)
        expected = await inspect_host(hosts, "a", request)
    assert bool(found.devices[loop].blank) == (content == "true")
    assert found.free.keys() == expected.free.keys()
    for name in ("hostname", "release", "devices", "addresses", "interfaces", "modules", "drbd_version"):
        assert getattr(found, name) == getattr(expected, name)
