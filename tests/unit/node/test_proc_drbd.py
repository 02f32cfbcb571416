"""The forms of /proc/drbd in DRBD 8.4.11."""

import pytest

from quorate.node.shared import proc_drbd

TEXT = """\
version: 8.4.11 (api:1/proto:86-101)
srcversion: 473968AD625BA317874A57E
 0: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----
    ns:1024 nr:0 dw:136 dr:1789 al:4 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4096
\t[==>.................] {progress} (4096/5120)K
\tfinish: 0:00:03 speed: 1,024 (1,024) K/sec
 1: cs:Unconfigured

10: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   s---F-
    ns:0 nr:0 dw:8 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
"""


@pytest.mark.parametrize(
    ("progress", "percent"), [("sync'ed:  2.5%", 2.5), ("sync'ed:100.0%", 100), ("verified: 20.0%", 20)]
)
def test_each_device_has_its_own_lines(progress, percent):
    found = proc_drbd.devices(TEXT.format(progress=progress))
    assert {
        minor: (each.connection, each.role, each.peer_role, each.disk, each.peer_disk) for minor, each in found.items()
    } == {
        "0": ("SyncSource", "Primary", "Secondary", "UpToDate", "Inconsistent"),
        "1": (proc_drbd.UNCONFIGURED, "", "", "", ""),
        "10": ("StandAlone", "Primary", "Unknown", "UpToDate", "DUnknown"),
    }
    assert [(each.percent, each.out_of_sync, each.is_suspended, each.words.get("dw")) for each in found.values()] == [
        (percent, 4096 * 1024, False, "136"),
        (None, None, False, None),
        (None, 0, True, "8"),
    ]


def test_the_version():
    assert proc_drbd.version(TEXT) == "8.4.11"
    assert (proc_drbd.version(""), proc_drbd.devices("")) == ("", {})
