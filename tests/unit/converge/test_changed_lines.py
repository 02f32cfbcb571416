"""The changed lines of a plan never show a secret."""

import hashlib
from pathlib import Path

import pytest

from quorate.converge.changed_lines import compare
from quorate.services.messaging.accounts import Suffix
from quorate.services.parts import Secret
from quorate.site import Site
from quorate.steps.host.files import write

EXAMPLES = Path(__file__).parents[3] / "examples"


def test_a_setting_is_shown_with_its_section():
    old = "[a]\nx = 1\n[quota]\ncores = 20\n"
    new = old.replace("20", "40") + "url = ldap://me:pw@host\nbind_password = written\n"
    assert compare(old, new.encode(), [], is_public=False) == [
        "  [quota]",
        "- cores = 20",
        "+ cores = 40",
        "+ url = ldap://***@host",
        "+ bind_password = ***",
    ]


@pytest.mark.parametrize("line", ["any = hunter2", "hunter2", "hunter2==", "  hunter2 = x", "password = 4712"])
def test_a_removed_secret_of_any_form_stays_hidden(line):
    (shown,) = compare(f"a = 1\n{line}\n", b"a = 1\n", [], is_public=False)
    assert "2" not in shown


@pytest.mark.parametrize("example", ["site", "lab"])
def test_all_secrets_of_a_site_change(example):
    def secrets(age):
        return lambda name: hashlib.sha256(f"{age} {name}".encode()).hexdigest().encode()

    shown = []
    for host in list(Site.open(EXAMPLES / f"{example}.yaml").design.all_hosts.values())[:4]:
        for file in host.files:
            pieces = [each for each in file.content if isinstance(each, Secret)]
            old, new = ([each.spell(secrets(age)(each.name)) for each in pieces] for age in (0, 1))
            before, after = (write(host.name, file, secrets(age)).content for age in (0, 1))
            shown += compare(before.decode(), after, new, is_public=bool(file.mode & 4))
            hidden = [each for each, piece in zip(old + new, 2 * pieces, strict=True) if not isinstance(piece, Suffix)]
            assert not [each for each in hidden if each.decode()[2:14] in str(shown)], file.path
    assert "- connection = ***" in shown
