"""The machines of a lab, as derived from a cluster file."""

from pathlib import Path

import pytest
from typer.main import get_command

from quorate.cli.testing.lab import app, spec_of
from quorate.lab.lab import _fixed
from quorate.lab.network import bridges
from quorate.site import DEFAULT_FILE, Site

SERVICES = "{database: , messaging: , identity: , image: , placement: , compute: , network: }"


@pytest.fixture
def site(tmp_path: Path) -> Site:
    path = tmp_path / "cloud.yaml"
    path.write_text(f"cluster: cloud\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: [cmp1, cmp2]\nservices: {SERVICES}\n")
    return Site.open(path)


def test_compute_nodes_have_their_own_image_and_memory(site: Site) -> None:
    spec = spec_of(site)
    assert [machine.name for machine in spec.machines] == ["ctl1", "ctl2", "ctl3", "cmp1", "cmp2"]
    assert [machine.memory or spec.memory for machine in spec.machines] == ["4G", "4G", "4G", "3G", "3G"]
    assert "nova-compute" in spec.software("cmp1").packages
    assert "nova-compute" not in spec.software("ctl1").packages
    assert spec.software("cmp1") == spec.software("cmp2")
    assert len({machine.bmc.address for machine in spec.machines}) == 5
    assert [link.network for link in spec.machine("cmp1").links] == ["management"]


def test_provider_networks_connect_their_hosts_with_this_machine(tmp_path: Path) -> None:
    path = tmp_path / "cloud.yaml"
    services = SERVICES.replace("network: ", "network: {provider_networks: {public: {nic: eno2}, more: {nic: eno3}}}")
    path.write_text(f"cluster: cloud\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: [cmp1, cmp2]\nservices: {services}\n")
    spec = spec_of(Site.open(path))
    assert [(link.network, link.nic, link.address) for link in spec.machine("cmp1").links[1:]] == [
        ("public", "eno2", None),
        ("more", "eno3", None),
    ]
    assert {network.name: str(network.client) for network in spec.networks[2:]} == {
        "public": "198.19.0.1/24",
        "more": "198.19.1.1/24",
    }
    assert [machine.name for machine in spec.machines if machine.has_switch] == ["cmp1", "cmp2"]
    assert list(bridges(spec)) == ["lab", "management", "storage", "public", "more", "bmc", "lab_tunnels"]


def test_a_bare_lab_has_the_same_packages_as_files(site: Site) -> None:
    bare, complete = spec_of(site, bare=True), spec_of(site)
    for name in ("ctl1", "cmp1"):
        assert bare.software(name).packages == ()
        assert bare.software(name).offline == complete.software(name).packages != ()
    assert _fixed(bare) == _fixed(complete), "an existing lab can change between the two"


@pytest.mark.parametrize(
    ("typed", "file", "command"),
    [
        ("run openstack server list -f value --help", "", "openstack server list -f value --help"),
        ("run -f site openstack image create --file disk.raw", "site", "openstack image create --file disk.raw"),
        ("run curl -f http://host --file a.yaml", "a.yaml", "curl -f http://host"),
        ("run curl --file=a.yml -v", "a.yml", "curl -v"),
        ("run --file a.yaml -- cat -f b.yaml -- c", "a.yaml", "cat -f b.yaml -- c"),
        ("ssh ctl1 --file site tail -f log", "site", "tail -f log"),
        ("ssh -f site ctl1 -- ls -l", "site", "ls -l"),
        ("ssh ctl1", "", ""),
    ],
)
def test_options_after_a_program_belong_to_it(typed: str, file: str, command: str, monkeypatch) -> None:
    monkeypatch.delenv("QUORATE_FILE", raising=False)
    name, *words = typed.split()
    found = get_command(app).commands[name].make_context(name, words).params
    assert (Path(found["file"]), " ".join(found["command"] or ())) == (Path(file or DEFAULT_FILE), command)
