"""A service's own settings and files on the command line: they are shown, and mistakes end with exit status 2."""

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from quorate.cli.main import commands
from quorate.errors import InputError
from quorate.site import Site, load
from quorate.steps.host import files

FILE = """\
cluster: lab
nodes: [ctl1, ctl2, ctl3]
services:
  database: {settings: {innodb_buffer_pool_size: 8GiB}}
  identity:
    files: ./identity.files
    settings:
      keystone.conf:
        DEFAULT: {max_param_size: 128, debug: false}
        ldap: {url: "ldaps://a, ldaps://b", password: {secret: ldap}}
"""


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "atlas.yaml"
    path.write_text(FILE)
    folder = tmp_path / "identity.files"
    (folder / "domains").mkdir(parents=True)
    (folder / "domains" / "keystone.corp.conf").write_text("[identity]\ndriver = ldap\n")
    (folder / "logo.png").write_bytes(b"\x89PNG\r\n\xff")
    (folder / "policy.yaml~").write_text("of an editor")
    return path


def run(*words: str | Path) -> tuple[int, str, str]:
    """The exit status, standard output and standard error, with the message of a user's mistake."""
    app = commands()
    done = CliRunner().invoke(app, list(map(str, words)))
    if isinstance(done.exception, InputError):
        return done.exception.exit_status, done.stdout, str(done.exception)
    return done.exit_code, done.stdout, done.stderr


def test_show_prints_settings_with_their_lines_and_no_secret(file: Path) -> None:
    status, text, _ = run("show", "--file", file)
    assert status == 0
    lines = [" ".join(line.split()) for line in text.splitlines()]
    for line in ("max_param_size: 128 # line 9", "secret: ldap # line 10", "files: ./identity.files # line 6"):
        assert line in lines
    again = file.with_name("again.yaml")
    again.write_text(text)
    shown = [json.loads(run("show", "--file", each, "--output", "json")[1])["file"] for each in (file, again)]
    assert shown[0] == shown[1]


def test_init_asks_for_a_secret_that_only_the_site_knows(file: Path) -> None:
    status, _, message = run("init", "--file", file)
    path = file.with_suffix(".quorate") / "secrets" / "settings-ldap"
    assert status == 2
    assert str(path) in message
    path.write_text("hunter2\n")
    path.chmod(0o600)
    assert run("init", "--file", file)[0] == 0


def test_own_files_are_installed_for_the_service_alone(file: Path) -> None:
    _, design = load(file)
    found = {each.path: each for each in design.hosts["ctl3"].files}
    logo = found["/etc/keystone/logo.png"]
    assert (logo.mode, logo.group, logo.restarts) == (0o640, "keystone", ("keystone.service",))
    assert files.write("ctl3", logo, lambda _: b"").content == b"\x89PNG\r\n\xff"
    listed = files.write("ctl3", found["/etc/quorate/files/identity"], lambda _: b"").content.decode()
    assert listed.splitlines() == ["/etc/keystone/domains/keystone.corp.conf", "/etc/keystone/logo.png"]
    assert "domain_specific_drivers_enabled = true" in "".join(map(str, found["/etc/keystone/keystone.conf"].content))
    assert run("check", file)[0] in (0, 1)


def test_a_file_of_quorate_is_not_replaced(file: Path) -> None:
    (file.parent / "identity.files" / "keystone.conf").write_text("[DEFAULT]\n")
    status, _, message = run("check", file)
    assert status == 2
    assert "atlas.yaml:6:" in message
    assert "[taken-file]" in message


@pytest.mark.parametrize("command", ["show", "init", "check"])
def test_a_missing_folder_is_a_mistake_in_the_file(file: Path, command: str) -> None:
    file.write_text(FILE.replace("./identity.files", "./identity"))
    status, _, message = run(*(["check", file] if command == "check" else [command, "--file", file]))
    assert status == 2
    assert "[bad-folder]" in message


def test_the_secrets_of_a_cluster_are_never_own_files(file: Path) -> None:
    (file.with_suffix(".quorate") / "secrets").mkdir(parents=True)
    for folder in (".", "atlas.quorate", "atlas.quorate/secrets"):
        file.write_text(FILE.replace("./identity.files", folder))
        status, _, message = run("show", "--file", file)
        assert status == 2
        assert "secrets of a cluster" in message


def test_all_refused_settings_are_reported_with_their_lines(file: Path) -> None:
    file.write_text(FILE.replace("debug: false", "transport_url: x, host: y").replace("8GiB}", "8GiB, datadir: /srv}"))
    with pytest.raises(InputError) as caught:
        Site.open(file)
    text = str(caught.value)
    assert "atlas.yaml:4:" in text
    assert text.count("atlas.yaml:9:") == 1  # Identity doesn't use the brokers
    assert text.count("[protected-setting]") == 2
