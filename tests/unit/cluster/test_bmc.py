"""Redfish, names, other agents and outlets: from the cluster file to the CIB, the graph and the twin."""

import os
import subprocess

import pytest
from lxml import etree
from tests.programs import need

from quorate.cluster.findings import ClusterFileError
from quorate.cluster.loading import load, read
from quorate.cluster.text import writing
from quorate.cluster.twins.twin import twin
from quorate.design import cib, secret_names, work_out
from quorate.drill.prediction.forecast import Fate, predict
from quorate.errors import InputError
from quorate.hosts.pacemaker import PARSER
from quorate.site import Site
from quorate.site.lab_spec import spec_of

OUTLET = "{agent: fence_apc_snmp, options: {ip: %s, plug: 1, community: {secret: pdu}}}"
A, B = OUTLET % "pdu-a", OUTLET % "pdu-b"
BOTH = f"redfish: bmc1.example.org, ca: bmcs, outlets: {{a: {A}, b: {B}}}"


def text(bmc=BOTH, more=""):
    return f"""\
cluster: site
services: {{database: }}
facility: {{feeds: {{feed-a: , feed-b: }}}}
nodes:
  ctl1: {{bmc: {{{bmc}}}{more}}}
  ctl2: {{bmc: {{ipmi: bmc2, port: 6230, privilege: operator}}}}
  ctl3: {{bmc: {{agent: fence_ilo2, options: {{ip: 192.0.2.3, password: {{secret: ilo}}}}}}}}
""".encode()


def test_the_shown_file_gives_the_same_cluster():
    loaded = read(text(), "c")
    assert load(writing.write(loaded.cluster, loaded.origins).encode(), "c") == loaded.cluster
    assert {"bmc-ctl1", "ca-bmcs", "fence-pdu", "fence-ilo"} < {*secret_names(loaded.cluster)}
    assert "fence-agents-apc-snmp" in work_out(loaded.cluster).hosts["ctl2"].packages


@pytest.mark.parametrize(
    ("code", "bmc"),
    [
        ("bad-address", "redfish: 'https://bmc:443'"),
        ("bad-address", "ipmi: 10.29.0.256"),
        ("bad-address", "ipmi: -oops"),
        ("bad-port", "ipmi: b, port: true"),
        ("unknown-key", "ipmi: b, redfish: b"),
        ("unknown-key", "redfish: b, cipher: 3"),
        ("bad-setting", "redfish: b, ca: c, verify: false"),
        ("bad-name", "redfish: b, ca: ./ca.pem"),
        ("bad-name", "agent: /bin/sh"),
        ("bad-setting", "agent: fence_idrac"),
        ("bad-setting", 'agent: fence_x, options: {plug: "1\\naction=on"}'),
        ("secret-in-file", "agent: fence_x, options: {community: hunter2}"),
        ("protected-setting", "agent: fence_x, options: {method: cycle}"),
        ("protected-setting", "redfish: b, options: {ssl_insecure: 1}"),
        ("same-address", "ipmi: BMC2, port: 6230"),
        ("same-address", f"ipmi: b, outlets: {{a: {A}, b: {A}}}"),
        ("too-few-outlets", f"ipmi: b, outlets: {{a: {A}}}"),
        ("missing", f"ipmi: b, outlets: {{a: {A}, b: }}"),
        ("unknown-key", f"ipmi: b, outlets: {{a: {A}, b: {{agent: fence_x, plug: 1}}}}"),
        ("undeclared-part", f"ipmi: b, outlets: {{a: {A}, b: {{agent: fence_x, via: s}}}}"),
        ("wrong-type", "ipmi: b, outlets: [a]"),
    ],
)
def test_a_mistake_gets_one_finding(code, bmc):
    with pytest.raises(ClusterFileError) as caught:
        load(text(bmc, ", power: [feed-a, feed-b]"), "c")
    assert [each.code for each in caught.value.findings] == [code]
    assert "hunter2" not in repr(caught.value.findings)


def test_levels_are_added_changed_and_removed_by_patches(tmp_path):
    need("crm_verify", "cibadmin")
    live, new = tmp_path / "live.xml", tmp_path / "new.xml"
    first = cib.initial(work_out(load(text("ipmi: b"), "c")))
    first.set("crm_feature_set", "3.10.0")  # as in a running cluster; it selects the format of patches
    live.write_bytes(etree.tostring(first))
    assert cib.TOPOLOGY not in live.read_text()
    for bmc, levels in {
        BOTH: ["fence-ctl1", "fence-ctl1.a,fence-ctl1.b"],
        f"ipmi: b, outlets: {{b: {B}}}": ["fence-ctl1", "fence-ctl1.b"],
        "ipmi: b": [],
    }.items():
        design = work_out(load(text(bmc), "c"))
        new.write_bytes(etree.tostring(cib.merge(etree.parse(live, PARSER).getroot(), design)))
        subprocess.run(["crm_verify", "--xml-file", new], check=True)
        patch = subprocess.run(["crm_diff", "--no-version", "-o", live, "-n", new], capture_output=True).stdout
        environment = {**os.environ, "CIB_file": str(live)}
        subprocess.run(["cibadmin", "--patch", "--xml-pipe"], input=patch, env=environment, check=True)
        patched = etree.parse(live, PARSER).getroot()
        assert patched.xpath("//fencing-level/@devices") == levels
        assert etree.tostring(cib.merge(patched, design)) == etree.tostring(patched)


@pytest.mark.parametrize(
    ("bmc", "parts", "is_fenced"),
    [("ipmi: b", ("ctl1", "ctl1:bmc"), False), (BOTH, ("ctl1", "ctl1:bmc"), True), (BOTH, ("feed-a",), False)],
)
def test_outlets_replace_a_bmc_while_they_have_power(bmc, parts, is_fenced):
    cluster = load(text(bmc, ", power: feed-a"), "c")
    found = predict(cluster, work_out(cluster), parts, {"database": "ctl1"})
    assert (found.fenced, found.fates["database"]) == ((("ctl1",), Fate.MOVES) if is_fenced else ((), Fate.GONE))


def test_only_the_twin_fits_the_lab(tmp_path):
    file = tmp_path / "site.yaml"
    file.write_bytes(text())
    with pytest.raises(InputError, match="the lab can't provide"):
        spec_of(Site.open(file))
    file.write_text(twin(text(), "c").text)
    machines = spec_of(Site.open(file)).machines
    assert [bool(each.bmc.certificate) for each in machines] == [True, False, False]
    assert len({each.address for one in machines for each in (one.bmc, *one.outlets)}) == 5
    assert not twin(file.read_bytes(), "c").changes


def test_an_outlet_cannot_have_the_name_of_another_fence_device():
    with pytest.raises(InputError, match="same name in Pacemaker"):
        load(text().replace(b"ctl2", b"ctl1.a"), "c")
