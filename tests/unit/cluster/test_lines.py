"""Each error points to the line of its cause. One line at a time is spoilt, in a file with one value per line."""

import re

import pytest

from quorate.cluster.findings import ClusterFileError, Severity
from quorate.cluster.loading import read
from quorate.cluster.text.document import parse

SITE = """\
cluster: site
token: 2s
networks:
  management: {cidr: 10.20.0.0/24, uses: [ssh, ring, api], gateway: [r1, r2]}
  storage: {cidr: 10.22.0.0/24, uses: [ring, replication]}
nodes:
  ctl1:
    rack: n1
    links: {management: {address: 10.20.0.11, nic: [eno1, eno2], via: [s1, s2]}}
    cards: {onboard: [eno1, eno2]}
    bmc: {user: admin, cipher: 3}
  ctl2:
  ctl3:
compute-nodes: [cmp1, cmp2]
ceph: {monitors: [10.20.0.201, 10.20.0.202], pools: {images: images}}
services:
  database:
    on: [ctl1, ctl2]
    backup: {to: "s3://bucket/site", every: 6h, keep: 7d}
    settings: {max_connections: 500}
  messaging: {on: [ctl1, ctl2, ctl3]}
  identity: {settings: {keystone.conf: {auth: {methods: [totp, mapped]}, ldap: {password: {secret: ldap}}}}}
  image:
    store: {nfs: {mount_options: nfsvers=4.2, export: "nas:/images", filesystem_store_datadir: /var/lib/quorate/image}}
  placement:
  compute:
  network:
    provider_networks: {public: {nic: eno3, on: [cmp1, cmp2], nics: {cmp1: eno4}, vlans: [100-199, 300]}}
    gateways: [cmp1, cmp2]
  dashboard: {settings: {OPENSTACK_NEUTRON_NETWORK: {enable_quotas: true, types: [flat, vlan]}}}
objectives: {default: {downtime: 60s, per_year: 9h}}
facility:
  feeds: {f1: {ups: [u1, u2]}, f2: }
  racks: {n1: {pdus: {p1: f1, p2: [f1, {all: [f1, f2]}]}}}
  switches: {s1: {rack: n1, power: {2 of: [p1, p2, f2]}}, s2: }
  routers: {r1: , r2: }
  goals: {switching: [s1, s2]}
waivers:
  - {finding: single-part, where: [s1, s2], because: ordered, until: 2030-02-01}
"""
NODES = "cluster: lab\nnodes: [a, b, c]\n"
SMALL = NODES + "services:\n  database:\n"


def block(value, indent=""):
    for key, inner in value.items() if isinstance(value, dict) else enumerate(value):
        head = f"{indent}{key}:" if isinstance(value, dict) else f"{indent}-"
        if isinstance(inner, dict | list):
            yield head
            yield from block(inner, indent + "  ")
        else:
            yield head if inner is None else f"{head} {inner}"


def errors(text):
    try:
        read(text.encode(), "c.yaml")
    except ClusterFileError as error:
        return [each for each in error.findings if each.severity is Severity.ERROR]
    return []


def spoilt(pattern, replacement):
    """For each line that has errors after this change: its number, its text and the errors."""
    lines = list(block(parse(SITE.encode(), "").data))
    assert not errors("\n".join(lines))
    changed = [(at, new) for at, line in enumerate(lines) if (new := re.sub(pattern, replacement, line)) != line]
    found = [(at + 1, new, errors("\n".join([*lines[:at], new, *lines[at + 1 :], ""]))) for at, new in changed]
    assert any(each[2] for each in found)
    return [each for each in found if each[2]]


@pytest.mark.parametrize(
    ("pattern", "replacement"),
    [
        *((r"(?<=[:-] ).+", value) for value in ("", "[[]]", "*alias", '"open')),
        (r":( |$)", " "),
        (r": ", ":"),
        (r"^( *)\w.*: ", r"\1<<: *alias\n\g<0>"),
    ],
)
def test_all_errors_are_on_the_spoilt_line(pattern, replacement):
    for number, line, found in spoilt(pattern, replacement):
        assert {each.where.line for each in found} == {number}, line


def test_a_wrong_word_has_an_error_on_its_line():
    for number, line, found in spoilt(r"(?<=[:-] ).+", "x y"):
        assert number in {each.where.line for each in found}, line


@pytest.mark.parametrize(
    "text",
    [
        SMALL + "    on:\n    - a\n    - a # here\n",
        SMALL + "    on:\n    - a\n     - b # here\n",
        SMALL + "    on:\n    - [a # here\n    - b\n",
        SMALL + "    on: # here\n    - a\n    - b\n    - c\n",
        SMALL + "  identity:\n    on:\n    - a\n    - b\n    - a # here\n",
        SMALL + "     port: 3307 # here\n    size: 2GiB\ntoken: 1s\n",
        SMALL + "    port: 3307\n     size: 2GiB # here\n",
        SMALL + '    size: "2GiB # here\n    port: 3307\n    engine: "mariadb"\n',
        SMALL + '    size: "\\U99999999" # here\n',
        SMALL + "    settings:\n      x: |\n        a:b\n    port: @ # here\n",
        SMALL + '    settings: {x: "a\u2028b"}\n    port: 1 # here\n',
        SMALL + "    on: [a, b, c]\n    replicated-by: galera # here\n",
        SMALL + "networks:\n  storage:\n  management:\n    cidr: 10.20.0.0/29 # here\n",
        SMALL + "networks:\n  storage:\n  management:\n    cidr: 10.29.0.0/24 # here\n",
        SMALL + "networks:\n  management:\n    cidr: 10.22.0.0/16 # here\n  storage:\n",
        SMALL + "networks:\n  management:\n  storage:\n    uses: [replication] # here\n",
        SMALL + "networks:\n  management:\n  storage:\n    uses: [ring] # here\n",
        SMALL + "facility:\n  parts:\n    p:\n      needs: q # here\n    q:\n      needs: p\n",
        NODES + "services:\n  identity:\n  databse: # here\n",
        "cluster: lab\nnodes:\n- A # here\n- b\n- c\nservices: {database: {on: [a, b]}}\n",
        "cluster: lab\nnodes: [a, b] # here\nservices:\n  messaging:\n",
        SITE.replace("compute-nodes: [cmp1, cmp2]", "compute_nodes: [cmp1, cmp2] # here"),
        SITE.replace("300]}}", "\n      150]}} # here"),
    ],
    ids=lambda text: re.search(".*(?= # here)", text)[0].strip(),
)
def test_all_errors_are_on_the_marked_line(text):
    marked = {(number, line) for number, line in enumerate(text.split("\n"), 1) if "# here" in line}
    assert {(each.where.line, each.quote) for each in errors(text)} == marked


def test_an_inherited_objective_has_the_line_of_the_default():
    loaded = read(f"{SMALL}objectives:\n  database: {{downtime: 9s}}\n  default:\n    per_year: 1s\n".encode(), "c")
    assert loaded.line(("objectives", "database", "per_year")) == 8
