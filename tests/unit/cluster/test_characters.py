"""Free text may contain invisible characters. Anywhere else, the message names them. `¤` stands for one."""

import pytest

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load, read
from quorate.cluster.text.writing import write

NAMES = {"\xa0": "no-break space", "\u200c": "non-joiner", "\u200d": "width joiner", "\xad": "soft hyphen"}
FILE = """\
cluster: lab
nodes: [ctl1, ctl2, ctl3]
services:
  database:
    on: [ctl1, ctl2]
    vip: 10.20.0.20
    port: 3307

    backup: {to: "/srv/backup"}
  identity:
  image: {store: {rbd: {rbd_store_pool: images}}}
  dashboard:
    settings:
      SITE_BRANDING: BRAND
waivers:
  - finding: single-part
    where: sw-1
    because: REASON
    until: 2030-02-01
"""
pytestmark = pytest.mark.parametrize("character", NAMES)


@pytest.mark.parametrize("text", ["a¤b", "ticket:¤12,¤due -¤May¤", '"¤a:¤b"', ">\n        ¤a,¤b"])
def test_free_text_is_accepted(character, text):
    loaded = read(FILE.replace("REASON", text).replace("BRAND\n", f"{text}\n").replace("¤", character).encode(), "c")
    assert character in loaded.cluster.waivers[0].because
    assert load(write(loaded.cluster, loaded.origins).encode(), "c") == loaded.cluster


@pytest.mark.parametrize(
    "spoilt",
    [
        *("l¤ab", "ct¤l1", "ctl2¤]", "0.20¤\n", "3307¤", "/srv¤", "images¤", "rbd_¤store", "data¤base", "2030¤"),
        *("¤    vip", "  ¤  vip", "    ¤vip", "    ¤until", "ctl3]¤", "database:¤", 'backup"¤', "\n¤\n", "vip:¤"),
        *("sw¤-1", "single¤-part"),
    ],
)
def test_the_message_names_the_character(character, spoilt):
    text = FILE.replace(spoilt.replace("¤", ""), spoilt, 1)
    try:
        findings = read(text.replace("¤", character).encode(), "c").warnings
    except ClusterFileError as error:
        findings = error.findings
    (found,) = findings
    assert f"{NAMES[character]} (U+{ord(character):04X})" in found.what
    assert text.split("\n")[found.where.line - 1][found.where.column - 1] == "¤"


@pytest.mark.parametrize(("reason", "what"), [("¤", "is empty"), ("a¤\u202eb", "override"), ('"a¤\\e"', "001B")])
def test_a_reason_must_be_readable(character, reason, what):
    with pytest.raises(ClusterFileError, match=what):
        load(FILE.replace("REASON", reason.replace("¤", character)).encode(), "c")
