"""`quorate keys revoke` for an operator; the hosts are replaced."""

import contextlib
from pathlib import Path

import pytest
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.credentials.keyring import KeyRing
from quorate.errors import InputError
from quorate.operations import rotation
from quorate.site import Site

app = commands()


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "atlas.yaml"
    path.write_text("cluster: lab\nnodes: [a, b, c]\nservices: {database: , messaging: , identity: }\n")
    return path


def test_new_keys_are_saved_and_the_effect_is_printed(file: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert CliRunner().invoke(app, ["init", "--file", str(file)]).exit_code == 0
    fresh = KeyRing.new()

    async def revoke(_hosts, repository, ring, save, _say) -> KeyRing:
        assert (repository.name, len(ring.keys)) == ("identity-tokens", 2)
        save(fresh)
        return fresh

    monkeypatch.setattr(rotation, "revoke", revoke)
    monkeypatch.setattr("quorate.cloud.keys.only_one", contextlib.nullcontext)  # it would connect to the hosts
    done = CliRunner().invoke(app, ["keys", "revoke", "--file", str(file)])
    assert done.exit_code == 0
    assert "all keys are new on a, b, c. Every user has to log in again." in done.stdout
    assert KeyRing.parse(Site.open(file).secrets.read("keys-identity-tokens")) == fresh


def test_without_identity_there_is_nothing_to_revoke(file: Path) -> None:
    file.write_text("cluster: lab\nnodes: [a, b, c]\nservices: {database: }\n")
    done = CliRunner().invoke(app, ["keys", "revoke", "--file", str(file)])
    assert isinstance(done.exception, InputError)
