"""The state folder in the stages of `quorate rotate`, and what the command chooses. No test connects to a host."""

import contextlib
import itertools
import pathlib
import shutil
import ssl

import pytest
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.cloud.rotating import choice, state
from quorate.cloud.rotating.state import Rotation
from quorate.credentials.rollover import Stage
from quorate.errors import InputError, Refused
from quorate.site import HOLDERS, Site, holders

FILE = """\
cluster: lab
nodes: [a, b, c]
compute-nodes: [cmp1, cmp2]
services: {database: {replicated_by: galera}, messaging: , identity: , image: , placement: , compute: , network: }
"""
NAMES = ("sql-image", "internal-ssh-host", "tls-ca")


@pytest.fixture
def site(tmp_path):
    (file := tmp_path / "atlas.yaml").write_text(FILE)
    (site := Site.open(file)).make_secrets()
    site.secret("internal-ssh-host")
    holders.note(site)
    return site


def given(site):
    """What `apply` would send."""
    names = ("sql-image", "internal-ssh-host.pub")
    return {
        "uses": {site.secret(each) for each in names},
        "accepts": {site.secret(prefix + each) for each in names for prefix in ("", "other-")},
        "ca": site.secret("tls-ca").decode(),
        "pair": site.secret("tls-front"),
    }


def trusts(one, other, folder):
    """A handshake of OpenSSL."""
    (pair := folder / "pair.pem").write_bytes(other["pair"])
    server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cadata=one["ca"])
    server.load_cert_chain(pair)
    client.check_hostname, up, down = False, ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = client.wrap_bio(down, up), server.wrap_bio(up, down, server_side=True)
    with contextlib.suppress(ssl.SSLCertVerificationError):
        for end in ends * 2:
            with contextlib.suppress(ssl.SSLWantReadError):
                end.do_handshake()
    return bool(ends[1].version())


def assert_compatible(one, other, folder):
    for a, b in itertools.product((one, other), repeat=2):
        assert b["uses"] <= a["accepts"]
        assert trusts(a, b, folder)


def test_neighbouring_stages_accept_each_other_and_the_last_rejects_the_old_secrets(site, tmp_path):
    first = before = given(site)
    for stage in Stage:
        state.prepare(site, Rotation(NAMES, stage))
        assert_compatible(before, before := given(site), tmp_path)
        state.prepare(site, Rotation(NAMES, stage))
        assert given(site) == before, "a repeated stage changes nothing"
    assert not first["uses"] & before["accepts"]
    assert not trusts(before, first, tmp_path)
    assert not [*site.folder.rglob("*.next"), *site.folder.rglob("*.previous")]


def test_a_crash_before_any_change_of_a_file_is_harmless(site, tmp_path, monkeypatch):
    def crashing(function, count):
        def call(*arguments, **options):
            if not next(count):
                raise KeyboardInterrupt
            return function(*arguments, **options)

        return call

    first = given(site)
    for stage in Stage:
        before, saved = given(site), shutil.copytree(site.folder, tmp_path / stage.name)
        for number in range(99):
            shutil.rmtree(site.folder)
            shutil.copytree(saved, site.folder)
            with monkeypatch.context() as patch, contextlib.suppress(KeyboardInterrupt):
                count = itertools.count(-number)
                for name in ("replace", "unlink"):
                    patch.setattr(pathlib.Path, name, crashing(getattr(pathlib.Path, name), count))
                state.prepare(site, Rotation(NAMES, stage))
                break
            assert_compatible(before, given(site), tmp_path)
            state.prepare(site, Rotation(NAMES, stage))
            assert_compatible(before, given(site), tmp_path)
            assert trusts(first, given(site), tmp_path) == (stage is Stage.TRUST)
            assert trusts(given(site), first, tmp_path) == (stage is not Stage.REVOKE)
        assert 3 < number < 98


def test_keys_of_older_backups_are_kept(site):
    site.secrets.create(["backup-key"])
    old = []
    for _ in range(2):
        old.insert(0, site.secret("backup-key"))
        for stage in sorted([*Stage, *Stage]):
            state.prepare(site, Rotation(("backup-key",), stage))
    assert site.secrets.retired("backup-key") == old
    assert site.secret("backup-key") not in old


def test_the_removal_of_a_compute_node_offers_only_its_secrets_until_they_are_replaced(site):
    assert not list(choice.offers(site))
    site.path.write_text(FILE.replace("cmp1, cmp2", "cmp1"))
    site = Site.open(site.path)
    (offer,) = choice.offers(site)
    assert offer.endswith("quorate rotate --node cmp2")
    names = choice.choose(site, (), ["cmp2"]).names
    assert {"internal-libvirt-ca", "internal-chassis-ca", "internal-ssh-client"} <= {*names}
    assert not {"tls-ca", "internal-ca", "identity-compute", "sql-compute", "messaging-openstack"} & {*names}
    holders.note(site, names)
    assert not list(choice.offers(site))
    assert choice.choose(site, (), ["cmp1"]).names == names


def test_controllers_and_the_compute_nodes_of_earlier_releases_have_had_everything(site):
    whole = choice.choose(site, (), (), everything=True)
    assert choice.choose(site, (), ["a"]) == whole
    (site.folder / HOLDERS).unlink()
    site.make_secrets()
    holders.note(site)
    assert choice.choose(site, (), ["cmp1"]) == whole


def rotate(site, *words):
    return CliRunner().invoke(commands("rotate"), ["rotate", *words, "--dry-run", "--file", str(site.path)])


def test_the_dry_run_names_the_effects_and_what_is_left_to_the_site(site):
    (site.folder / "tls/ca.key").unlink()
    own, left = rotate(site, "--all").stdout.split("Only you can change these")
    assert all(each in own for each in ("sql-image", "internal-ca", "rolling restart", "clouds.yaml"))
    assert all(each in left and each not in own for each in ("tls-ca", "bmc-a"))
    assert not state.record(site).read()


@pytest.mark.parametrize(
    ("words", "says"),
    [("", "Name one"), ("sql-imag", "`sql-image`?"), ("--node cmp3", "--all"), ("bmc-a", "BMC"), ("../x", "lists")],
)
def test_mistakes(site, words, says):
    assert isinstance(error := rotate(site, *words.split()).exception, InputError)
    assert says in error.todo


def test_an_unfinished_rotation_comes_first(site):
    state.prepare(site, Rotation(NAMES))
    assert "unfinished" in next(choice.offers(site))
    assert "sql-image" in rotate(site).stdout
    assert isinstance(rotate(site, "sql-compute").exception, Refused)
    state.record(site).path.write_text('{"names": [], "stage": 7}')
    assert "damaged" in rotate(site).exception.what
