# ruff: noqa: E501 (XML in one line, as tools write it)
"""Files in the forms in which people have them: any encoding, compression, folder or report."""

import bz2
import gzip
import io
import lzma
import tarfile
import zipfile
from datetime import date
from pathlib import Path

import pytest

from quorate.cloud import check_input
from quorate.cluster.loading import load
from quorate.errors import InputError
from quorate.proof import services
from quorate.proof.check import examine
from quorate.proof.evidence import Documents, Evidence, Text, drbd, read
from quorate.proof.evidence.recognition import Kind, kind_of
from quorate.proof.lint.run import lint

CIB = """<cib validate-with="pacemaker-3.9"><configuration>
  <crm_config><cluster_property_set id="o"><nvpair id="s" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
  <nodes><node id="1" uname="store1"/><node id="2" uname="store2"/></nodes>
  <resources><clone id="data-clone"><meta_attributes id="m">
    <nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="notify" value="true"/></meta_attributes>
    <primitive id="data" class="ocf" provider="linbit" type="drbd">
      <instance_attributes id="i"><nvpair id="i1" name="drbd_resource" value="data"/></instance_attributes></primitive></clone>
  </resources><constraints/></configuration><status/></cib>
"""
CONF = """totem {
    version: 2
    cluster_name: stores
    token: 7000
    crypto_cipher: aes256
    crypto_hash: sha256
}
nodelist {
    node {
        name: store1
        nodeid: 1
        ring0_addr: 10.7.0.1
    }
    node {
        name: store2
        nodeid: 2
        ring0_addr: 10.7.0.2
    }
}
"""
COMMON = "common { net { protocol B; verify-alg sha1; } }\n"
RESOURCE = "resource data {\n  device /dev/drbd7;\n  on store1 { address 10.8.0.1:7789; }\n  on store2 { address 10.8.0.2:7789; }\n}\n"
INCLUDES = 'include "drbd.d/common.conf";\ninclude "drbd.d/*.res";\n'
SUPPORT = (
    "#==[ Command ]======================================#\n# /usr/sbin/cibadmin -Q\n{cib}\n"
    "#==[ Configuration File ]===========================#\n# /etc/corosync/corosync.conf\n{conf}\n"
)


def codes(evidence: Evidence) -> set[str]:
    return {finding.code for finding in lint(evidence).findings}


def write(folder: Path, files: dict[str, str | bytes]) -> Path:
    for name, content in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
    return folder


def packed(files: dict[str, str]) -> bytes:
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode="w:xz") as whole:
        for name, text in files.items():
            info = tarfile.TarInfo(name)
            info.size = len(text.encode())
            whole.addfile(info, io.BytesIO(text.encode()))
    return stream.getvalue()


def recognised(*paths: Path) -> Evidence:
    found = check_input.recognised(paths)
    assert isinstance(found, Documents)
    return read(found)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_every_encoding_is_read(encoding: str, tmp_path: Path) -> None:
    declared = '<?xml version="1.0" encoding="utf-16"?>\n' + CIB
    files = {"a": declared, "b": CONF, "c": COMMON + RESOURCE}
    write(tmp_path, {name: text.encode(encoding) for name, text in files.items()})
    evidence = recognised(*(tmp_path / name for name in files))
    assert evidence.pacemaker
    assert evidence.corosync
    assert (evidence.name, evidence.nodes, evidence.corosync.token) == ("stores", ("store1", "store2"), 7)
    assert {"fencing-off", "drbd-protocol"} <= codes(evidence)
    assert not {"unencrypted", "drbd-unresolved"} & codes(evidence)
    text = "cluster: lab\nnodes: [ctl1, ctl2, ctl3]\nservices: {database: }\n"
    assert list(load(text.encode(encoding), "lab.yaml").nodes) == ["ctl1", "ctl2", "ctl3"]


@pytest.mark.parametrize("pack", [bz2.compress, gzip.compress, lzma.compress])
def test_compressed_inputs_of_the_scheduler_are_read(pack, tmp_path: Path) -> None:
    write(tmp_path, {"pe-input-7": pack(CIB.encode())})
    assert "fencing-off" in codes(recognised(tmp_path / "pe-input-7"))


def test_a_file_that_python_cannot_decompress_is_refused_with_the_way(tmp_path: Path) -> None:
    write(tmp_path, {"cib.xml.zst": b"\x28\xb5\x2f\xfd rest"})
    with pytest.raises(InputError, match="Zstandard") as caught:
        recognised(tmp_path / "cib.xml.zst")
    assert "unzstd" in caught.value.todo


def test_a_configuration_without_its_cib_is_read(tmp_path: Path) -> None:
    inner = CIB[CIB.index("<configuration>") : CIB.index("<status/>")]
    write(tmp_path, {"c.xml": inner})
    assert "fencing-off" in codes(recognised(tmp_path / "c.xml"))


@pytest.mark.needs("crm_simulate")
def test_an_empty_section_may_be_missing(tmp_path: Path) -> None:
    """The scheduler rejects such a CIB."""
    write(tmp_path, {"c.xml": CIB.replace("<constraints/>", "")})
    evidence = recognised(tmp_path / "c.xml")
    assert examine(evidence, services.of_cluster(evidence.pacemaker), today=date(2026, 1, 1)).predictions


@pytest.mark.parametrize(
    "prompt", ["root@store1:~# cat x\n", "[root@store1 ~]# cat x\n", "store1:~ # cat x\n", "$ cat x\n"]
)
def test_lines_of_a_shell_are_skipped(prompt: str, tmp_path: Path) -> None:
    after = prompt.replace("cat x", "").strip(" \n")
    write(tmp_path, {"a": prompt + CIB + after, "b": prompt + CONF, "c": prompt + COMMON + RESOURCE})
    evidence = recognised(*(tmp_path / name for name in "abc"))
    assert evidence.notes == ()
    assert evidence.corosync
    assert evidence.corosync.members[0].spot.line == 10
    assert {"fencing-off", "drbd-protocol"} <= codes(evidence)


REPORTS = {
    "crm report": {"r/store1/cib.xml": CIB, "r/store1/corosync.conf": CONF},
    "sosreport": {
        "sos/var/lib/pacemaker/cib/cib.xml": CIB,
        "sos/etc/corosync/corosync.conf": CONF,
        "sos/etc/drbd.conf": 'include "drbd.d/*.res";\n',
        "sos/etc/drbd.d/data.res": RESOURCE,
    },
    "supportconfig": {"scc_store1/ha.txt": SUPPORT.format(cib=CIB, conf=CONF)},
}


@pytest.mark.parametrize("files", REPORTS.values(), ids=REPORTS)
def test_reports_are_read_packed_and_unpacked(files: dict[str, str], tmp_path: Path) -> None:
    write(tmp_path, {"report.txz": packed(files)})
    write(tmp_path / "folder", files)
    with zipfile.ZipFile(tmp_path / "report.zip", "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    for path in (tmp_path / "report.txz", tmp_path / "report.zip", tmp_path / "folder"):
        for evidence in (recognised(path), read(check_input.report(path))):
            assert evidence.corosync
            assert evidence.name == "stores"
            assert "fencing-off" in codes(evidence)
            assert "drbd-unresolved" not in codes(evidence)


@pytest.mark.parametrize("content", [CIB.encode(), bz2.compress(CIB.encode()), packed({"r/cib.xml": CIB})])
def test_the_standard_input_is_recognised(content: bytes, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(content)))
    assert "fencing-off" in codes(recognised(Path("-")))


def test_the_cib_with_a_status_is_preferred(tmp_path: Path) -> None:
    live = CIB.replace("<status/>", '<status><node_state id="1" uname="store1"/></status>')
    write(tmp_path, {"a/cib.xml": CIB, "b/cib.xml": live, "c/cib.xml": CIB})
    found = check_input.report(tmp_path)
    assert found.cib
    assert found.cib.source.endswith("b/cib.xml")


def test_drbd_is_read_with_all_that_it_includes(tmp_path: Path) -> None:
    files = {"drbd.conf": INCLUDES, "drbd.d/common.conf": COMMON, "drbd.d/data.res": RESOURCE}
    write(tmp_path, files)
    write(tmp_path, {"cib.xml": CIB, "report.txz": packed({f"r/n/{name}": text for name, text in files.items()})})
    ways = [
        check_input.documents(tmp_path / "cib.xml", None, [tmp_path / "drbd.conf"]),
        check_input.documents(tmp_path / "cib.xml", None, [tmp_path / "drbd.d"]),
        check_input.report(tmp_path / "report.txz"),
    ]
    for documents in ways:
        found = codes(read(documents))
        assert "drbd-protocol" in found
        assert not {"drbd-unresolved", "drbd-not-verified"} & found


def test_only_files_beside_drbd_conf_are_included(tmp_path: Path) -> None:
    write(
        tmp_path, {"secret": "resource x { }", "in/drbd.conf": f'include "../secret";\ninclude "{tmp_path}/secret";\n'}
    )
    (tmp_path / "in/link").symlink_to(tmp_path / "secret")
    write(tmp_path, {"in/other.conf": 'include "link";\n'})
    for name in ("drbd.conf", "other.conf"):
        found = check_input.documents(None, None, [tmp_path / "in" / name])
        assert [Path(text.source).name for text in found.drbd] == [name]


def test_a_missing_included_file_is_no_missing_resource() -> None:
    result = lint(read(Documents(cib=Text("c", CIB), drbd=(Text("drbd.conf", INCLUDES),))))
    assert "drbd-unresolved" not in {finding.code for finding in result.findings}
    assert any("drbd.d/*.res" in what for what in result.missing)


def test_a_folder_with_files_of_any_name(tmp_path: Path) -> None:
    write(tmp_path, {"cluster.txt": CIB, "ring.txt": CONF, "notes.txt": "call Bob"})
    assert recognised(tmp_path).name == "stores"


SBD = "## Type: string\n# SBD_DEVICE=<device>\nSBD_WATCHDOG_TIMEOUT=35\n"
SBD_SECTION = "#==[ Configuration File ]===========================#\n# /etc/sysconfig/sbd\n" + SBD


@pytest.mark.parametrize(
    ("files", "count"),
    [
        ({"r/a/cib.xml": CIB, "r/a/sbd": SBD, "r/b/sbd": SBD}, 2),
        ({"s/cib.xml": CIB, "s/etc/default/sbd": SBD, "s/etc/init.d/sbd": "#!/bin/sh\nSBD_BIN=sbd\n"}, 1),
        ({"ha.txt": SUPPORT.format(cib=CIB, conf=CONF) + SBD_SECTION, "sysconfig.txt": SBD_SECTION}, 1),
        ({"cib.xml": CIB, "sbd": SBD}, 1),
    ],
)
def test_the_settings_of_sbd_are_found_in_reports(files: dict[str, str], count: int, tmp_path: Path) -> None:
    write(tmp_path, {"report": packed(files)})
    for path in (tmp_path / "report", write(tmp_path / "folder", files)):
        assert [text.content for text in recognised(path).sbd] == [SBD] * count


@pytest.mark.parametrize("name", ["cib.xml", "cluster.txt"])
def test_the_settings_of_sbd_are_recognised_by_content(name: str, tmp_path: Path) -> None:
    write(tmp_path, {name: CIB, "watchdog": SBD})
    for evidence in (recognised(tmp_path), recognised(tmp_path / "watchdog", tmp_path / name)):
        assert evidence.pacemaker
        assert evidence.sbd == (Text(str(tmp_path / "watchdog"), SBD),)


CRM = "node 1: store1\nprimitive vip IPaddr2 \\\n\tparams ip=10.7.0.9\nproperty cib-bootstrap-options: \\\n\tstonith-enabled=false\n"
PCS = "Cluster Name: stores\nCorosync Nodes:\n store1 store2\n"


@pytest.mark.parametrize(
    ("content", "words"),
    [
        ("", "the file is empty"),
        (" \n", "the file is empty"),
        ("milk, eggs", "of an unknown kind"),
        ("Cluster name: x\nCluster Summary:\n  * Stack: corosync\n", "`pcs status`"),
        ("totem.token (u32) = 3000\n", "/etc/corosync/corosync.conf"),
        ("r0 role:Primary\n  disk:UpToDate\n", "drbdadm dump"),
    ],
)
def test_other_files_are_refused_with_their_kind(content: str, words: str, tmp_path: Path) -> None:
    path = write(tmp_path, {"file": content}) / "file"
    for attempt in (
        lambda: recognised(path),
        lambda: read(check_input.documents(path, None, [])),
        lambda: check_input.documents(None, path, []),
        lambda: check_input.documents(None, None, [path]),
    ):
        with pytest.raises(InputError) as caught:
            attempt()
        assert words in f"{caught.value} {caught.value.todo}"


def test_files_under_the_wrong_option_are_refused(tmp_path: Path) -> None:
    write(tmp_path, {"cib": CIB, "conf": CONF, "res": RESOURCE})
    for cib, corosync, replicated in (("conf", None, []), (None, "cib", []), (None, "res", []), (None, None, ["conf"])):
        with pytest.raises(InputError):
            read(
                check_input.documents(
                    cib and tmp_path / cib, corosync and tmp_path / corosync, [tmp_path / each for each in replicated]
                )
            )
    with pytest.raises(InputError, match="second CIB"):
        recognised(tmp_path / "cib", tmp_path / "cib")


def test_kinds_of_text() -> None:
    assert [kind_of(text) for text in (CIB, CONF, RESOURCE, INCLUDES, CRM, PCS, "cluster: lab\n")] == [
        *(Kind.XML, Kind.COROSYNC, Kind.DRBD, Kind.DRBD, Kind.CRM, Kind.PCS, Kind.CLUSTER_FILE)
    ]


def test_each_drbd_connection_has_its_own_settings() -> None:
    """A local pair without protection isn't hidden by the others, and a distant copy doesn't count against it."""
    text = """resource data {{
      device minor 1; disk /dev/vdb;
      on a {{ node-id 0; address 10.0.0.1:1; }}
      on b {{ node-id 1; address 10.0.0.2:1; }}
      on far {{ node-id 2; address 10.9.0.1:1; }}
      net {{ protocol C; verify-alg sha1; fencing resource-and-stonith; }}
      handlers {{ fence-peer "/x"; unfence-peer "/y"; }}
      connection {{ host a; host b; {pair} }}
      connection {{ host a; host far; {distant} }}
    }}"""
    weak = "net { protocol A; fencing dont-care; }"
    nodes = '<cib><configuration><nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes></configuration></cib>'

    def found(**connections: str) -> set[str]:
        written = Text("r", text.format(**connections))
        return {each for each in codes(read(Documents(cib=Text("c", nodes), drbd=(written,)))) if "drbd" in each}

    assert found(pair=weak, distant="") == {"drbd-protocol", "drbd-fencing"}
    assert found(pair="", distant=weak) == set()
    (own, whole) = drbd.read((Text("r", text.format(pair=weak, distant="")),)).connections
    assert (str(own), own.value("protocol"), whole.value("protocol")) == ("data between a and b", "A", "C")


PAIR = """resource r {
  device minor 1; disk /dev/vg/r; meta-disk internal;
  %s
  on a { node-id 0; address 10.0.0.1:7000; }
  on b { node-id 1; address 10.0.0.2:7000; %s }
  %s
}
"""
STACKED = """resource upper {
  net { protocol A; }
  stacked-on-top-of r { device minor 10; address 10.0.0.9:7000; }
  on c { device minor 10; disk /dev/vg/c; address 10.9.0.1:7000; meta-disk internal; }
}
"""
PROXY = """connection {
    host a address 10.0.0.1:7000 via proxy on a { inside 10.0.0.1:7001; outside 10.0.0.1:7002; }
    host b address 10.0.0.2:7000 via proxy on b { inside 10.0.0.2:7001; outside 10.0.0.2:7002; }
    net { protocol A; }
  }"""


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (PAIR % ("net { protocol A; }", "", ""), {"drbd-protocol", "drbd-fencing", "drbd-not-verified"}),
        (PAIR % ("", "", PROXY), {"drbd-not-verified"}),
        (STACKED, {"drbd-not-verified"}),
        (PAIR % ("net { protocol A; }", "volume 0 { disk none; }", ""), set()),
    ],
)
def test_only_replicas_in_the_cluster_must_be_synchronous(text: str, expected: set[str]) -> None:
    assert codes(read(Documents(drbd=(Text("r.res", text),)))) == expected
