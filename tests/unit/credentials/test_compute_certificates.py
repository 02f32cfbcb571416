"""Which CA files of a cloud accept the keys of a compute node. tests/lab/test_certificates.py asks the daemons."""

from datetime import UTC, datetime
from pathlib import Path

import pytest
from cryptography import x509

from quorate.cluster.loading import load
from quorate.credentials import authority, internal
from quorate.credentials.certificates import read_pair
from quorate.credentials.rollover import Stage
from quorate.design import work_out
from quorate.errors import InputError
from quorate.services.compute import hypervisor, migration
from quorate.services.network import chassis, ovn, relay
from quorate.services.parts import Secret

FILE = b"""\
cluster: cloud
nodes: [ctl1, ctl2, ctl3]
compute-nodes: [ca, cmp2, ctl3]
services: {database: {replicated_by: galera}, messaging: , identity: , image: , placement: , compute: , network: }
"""
CLUSTER, NOW = load(FILE, "cloud.yaml"), datetime.now(UTC)
FILES = {name: {file.path: file.content for file in host.files} for name, host in work_out(CLUSTER).all_hosts.items()}


@pytest.fixture
def paths(tmp_path: Path) -> dict[Secret, Path]:
    """The file of each certificate."""
    public = authority.Authority(tmp_path / "tls", authority.certificates_of(CLUSTER), NOW)
    found = {}
    for prefix, each in (internal.authorities(tmp_path, CLUSTER, NOW) | {"tls-": public}).items():
        each.settle()
        found |= {Secret(prefix + path.stem): path for path in each.folder.glob("*.pem")}
    return found


def test_each_key_of_a_compute_node_is_trusted_for_one_purpose(paths: dict[Secret, Path]) -> None:
    cas = {name: x509.load_pem_x509_certificate(path.read_bytes()) for name, path in paths.items() if path.stem == "ca"}
    found: dict[str, set[str]] = {}
    for own, pieces in FILES["ca"].items():
        for key in {*pieces} & paths.keys() - cas.keys():
            found.setdefault(str(Path(own).parent).removesuffix("/private"), set()).update(
                path
                for files in FILES.values()
                for path, content in files.items()
                if read_pair(paths[key]).leads_to([cas[each] for each in content if each in cas], NOW)
            )
    assert found == {
        "/etc/quorate/tls": {relay.CA},
        "/etc/pki/libvirt": {"/etc/pki/CA/cacert.pem"},
        "/etc/pki/qemu": {"/etc/pki/qemu/ca-cert.pem"},
        "/etc/pki/libvirt-vnc": {"/etc/pki/libvirt-vnc/ca-cert.pem", "/etc/quorate/tls/console-ca.pem"},
    }


def test_the_certificate_for_ovn_names_the_chassis(paths: dict[Secret, Path]) -> None:
    [key], [name] = FILES["cmp2"][ovn.CERTIFICATE], FILES["cmp2"][chassis.ID_FILE]
    assert read_pair(paths[key]).certificate.subject.rfc4514_string() == f"CN={name.strip()},O=Quorate"


@pytest.mark.parametrize(("host", "port"), [("cmp2", relay.PORT), ("ctl3", ovn.SOUTHBOUND.port)])
def test_only_dedicated_nodes_use_the_relay(host: str, port: int) -> None:
    for path in (hypervisor.METADATA_CONFIG, f"/etc/systemd/system/{chassis.SETTINGS}"):
        assert "".join(map(str, FILES[host][path])).count(f":{port}") == 3


def test_each_console_certificate_stays_revoked_in_the_one_list_of_its_issuer(tmp_path: Path) -> None:
    consoles = internal.authorities(tmp_path, CLUSTER, NOW)["internal-console-"]
    leaf, issued = consoles.folder / "server.pem", []
    for change in (lambda: None, leaf.unlink, lambda: [*map(consoles.roll, Stage)]):
        change()
        consoles.settle()
        issued.append(read_pair(leaf).certificate)
    content, begin = consoles.read("revoked"), b"-----BEGIN"
    lists = [x509.load_pem_x509_crl(begin + each) for each in content.split(begin)[1:]]
    assert len(lists) == 2
    revoked = {(each.issuer, entry.serial_number) for each in lists for entry in each}
    assert revoked == {(each.issuer, each.serial_number) for each in issued}
    consoles.settle()
    assert consoles.read("revoked") == content
    for path in consoles.folder.glob("*.crl"):
        path.write_text("x")
    with pytest.raises(InputError, match="damaged"):
        consoles.settle()


@pytest.mark.parametrize(("file", "side"), [("authorized_keys", "client"), ("known_hosts", "host")])
def test_ssh_accepts_both_keys_of_a_rotation(file: str, side: str) -> None:
    keys = [each.name for each in FILES["cmp2"][f"{migration.FOLDER}/{file}"] if isinstance(each, Secret)]
    assert keys == [f"internal-ssh-{side}.pub", f"other-internal-ssh-{side}.pub"]
