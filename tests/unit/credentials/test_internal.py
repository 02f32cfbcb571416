"""The certificates between the cluster's own programs."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

from quorate.credentials import internal
from quorate.credentials.certificates import read_pair
from quorate.site import Site

FILE = "cluster: atlas\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: , messaging: , identity: }\n"


def site(folder: Path, vip: str = "") -> Site:
    (folder / "atlas.yaml").write_text(FILE.replace("database: ", f"database: {{vip: {vip}}}") if vip else FILE)
    return Site.open(folder / "atlas.yaml")


def test_they_need_no_init_and_not_the_operator_s_ca(tmp_path: Path) -> None:
    """An existing cluster, with certificates of its operator, gets them by `apply` alone."""
    content = site(tmp_path).secret("internal-identity")
    assert b"PRIVATE KEY" in content
    assert b"PRIVATE KEY" not in site(tmp_path).secret("internal-ca")
    assert not (tmp_path / "atlas.quorate/tls").exists()
    assert site(tmp_path).secret("internal-identity") == content, "made once"
    names = {path.name for path in (tmp_path / "atlas.quorate/tls-internal").iterdir()}
    assert names == {"ca.pem", "ca.key", "database.pem", "identity.pem"}


def test_they_are_renewed_by_themselves(tmp_path: Path) -> None:
    mine = site(tmp_path)
    early = internal.authority(mine.folder, mine.cluster, datetime.now(UTC) - timedelta(days=800))
    early.settle()
    path = early.folder / "database.pem"
    old = read_pair(path).certificate
    assert mine.secret("internal-database") == path.read_bytes()
    assert read_pair(path).certificate.not_valid_after_utc > old.not_valid_after_utc + timedelta(days=700)


def test_plans_with_other_addresses_leave_the_certificate_of_the_hosts(tmp_path: Path) -> None:
    certificates = [site(tmp_path, vip).secret("internal-database") for vip in ("", "10.20.0.77", "10.20.0.78", "")]
    assert len({*certificates}) == 3
    assert certificates[0] == certificates[-1]


def test_a_deleted_certificate_takes_the_earlier_keys_with_it(tmp_path: Path) -> None:
    first = site(tmp_path).secret("internal-database")
    site(tmp_path, "10.20.0.77").secret("internal-database")
    (tmp_path / "atlas.quorate/tls-internal/database.pem").unlink()
    site(tmp_path, "10.20.0.77").secret("internal-database")
    assert site(tmp_path).secret("internal-database") != first
