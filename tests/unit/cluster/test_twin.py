"""A twin differs from its site only in values that the lab can't reproduce."""

from pathlib import Path

import pytest

from quorate.cluster.facility import Facility
from quorate.cluster.loading import load
from quorate.cluster.model import Image
from quorate.cluster.twins.twin import twin
from quorate.errors import InputError

EXAMPLES = Path(__file__).parents[3] / "examples"

SITE = """\
# Ours.
cluster: atlas
facility:
  feeds: {feed-a: , feed-b: }
networks:
  management: {cidr: 192.0.2.0/24, uses: [ssh, ring, api]}
  storage: {cidr: 10.22.0.0/24, uses: [ring, replication], link: infiniband}
nodes:
  ctl1: {power: [feed-a], data: /dev/disk/by-id/nvme-1, bmc: {ipmi: 10.9.1.7, power: [feed-b]}}
  ctl2: {power: [feed-b], data: /dev/disk/by-id/nvme-2, bmc: {ipmi: 10.9.2.7}}
  ctl3: {bmc: {ipmi: 10.9.3.7}} # no data of its own
services:
  database: {on: [ctl1, ctl2], size: 50GiB, vip: 192.0.2.77}
  identity:
  image: {store: {rbd: {pool: images}}}
"""


@pytest.mark.parametrize("example", ["lab-site.yaml", "lab.yaml", "database.yaml"])
def test_a_file_that_fits_the_lab_is_unchanged(example: str) -> None:
    text = (EXAMPLES / example).read_bytes()
    made = twin(text, example)
    assert made.changes == ()
    assert made.text.encode() == text


@pytest.mark.parametrize(("names", "changes"), [("a, b", 0), ("a, b, c", 1)])
def test_the_lab_has_the_compute_nodes_that_fit(names: str, changes: int) -> None:
    services = "{database: , messaging: , identity: , image: , placement: , compute: , network: }"
    text = f"cluster: lab\nnodes: [ctl1, ctl2, ctl3]\ncompute-nodes: [{names}]\nservices: {services}\n"
    made = twin(text.encode(), "cloud.yaml")
    assert len(load(made.text.encode(), "cloud.twin.yaml").compute_nodes) == 2
    assert len(made.changes) == changes


def test_values_that_the_lab_lacks_are_removed_and_listed() -> None:
    made = twin(SITE.encode(), "atlas.yaml")
    site, other = load(SITE.encode(), "atlas.yaml"), load(made.text.encode(), "atlas.twin.yaml")
    assert {node.data for node in other.nodes.values()} == {"/dev/disk/by-partlabel/quorate-data"}
    assert [str(node.bmc.ipmi) for node in other.nodes.values()] == ["10.29.0.11", "10.29.0.12", "10.29.0.13"]
    assert other.networks["storage"].link == "ethernet"
    assert other.services.database and site.services.database
    assert other.services.database == site.services.database.model_copy(update={"size": 1 << 30})
    assert isinstance(other.services.image, Image)
    assert other.services.image.store.kind == "drbd"
    assert other.facility == site.facility != Facility()
    assert other.nodes["ctl1"].power == site.nodes["ctl1"].power
    assert other.nodes["ctl1"].bmc.power == site.nodes["ctl1"].bmc.power
    assert "# Ours." in made.text
    assert len(made.changes) == 8  # two disks, three BMCs, a link, a size, a store
    assert all(f"# - {change}" in made.text for change in made.changes)
    assert twin(made.text.encode(), "atlas.twin.yaml").changes == ()


@pytest.mark.parametrize("example", ["two-rooms.yaml", "two-rooms-mistakes.yaml"])
def test_the_topology_stays(example: str) -> None:
    text = (EXAMPLES / example).read_bytes()
    made = twin(text, example)
    site, other = load(text, example), load(made.text.encode(), example)
    assert other.facility == site.facility
    assert {name: node.links for name, node in other.nodes.items()} == {
        name: node.links for name, node in site.nodes.items()
    }
    assert other.waivers == site.waivers
    assert made.changes


def test_the_twin_has_no_access_to_the_backups_of_its_site() -> None:
    text = "cluster: a\nnodes: [a, b, c]\nservices: {database: {backup: {to: 's3://bucket', every: 6h}}}\n"
    made = twin(text.encode(), "a.yaml")
    assert "s3:" not in made.text
    assert made.changes == ("backups aren't stored with those of the site",)


def test_a_site_with_too_many_nodes_is_refused() -> None:
    text = f"cluster: large\nnodes: [{', '.join(f'n{number}' for number in range(6))}]\nservices: {{database: }}\n"
    with pytest.raises(InputError, match="6 nodes"):
        twin(text.encode(), "large.yaml")


def test_without_compute_nodes_provider_networks_are_on_controllers() -> None:
    network = "{gateways: [a], provider_networks: {public: {nic: eno2, on: [a, b], nics: {b: eno3}}}}"
    services = f"{{database: , messaging: , identity: , image: , placement: , compute: , network: {network}}}"
    text = f"cluster: lab\nnodes: ctl[1-5]\ncompute-nodes: [a, b, c]\nservices: {services}\n"
    made = load(twin(text.encode(), "cloud.yaml").text.encode(), "cloud.twin.yaml")
    assert made.provider_interfaces("ctl1") == {"public": "eno2"}
