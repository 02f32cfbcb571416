"""What the accounts of a compute node may do in the reference cloud, and the change of passwords in Identity."""

import json
import subprocess
from pathlib import Path

import pytest

from quorate.services.openstack.policies import OF_RELEASE

from .conftest import Site
from .test_ceph_cloud import first

AS_NOVA = """
import openstack, pathlib, sys

login = {"username": "nova", "project_name": "service", "password": pathlib.Path(sys.argv[1]).read_text().strip()}
assert openstack.connect(auth=login).identity.get("/users").status_code == 403
"""


def program(site: Site, name: str) -> tuple[str, ...]:
    return site.release.python, "-Wignore", "-c", Path(__file__).with_name(f"{name}.py").read_text()


def test_the_accounts_of_a_compute_node_do_only_its_work(reference: Site) -> None:
    server = first(reference)
    ids = server["id"], server["volumes_attached"][0]["id"]
    answer = reference.on("cmp1", *program(reference, "as_hypervisor"), *ids)
    permitted = ["bind a port", "read a subnet", "read a volume", "list images"]
    assert json.loads(answer) == [permitted, [["compute", "nova"]]]


def test_the_token_of_an_evacuation_does_not_administer_identity(reference: Site) -> None:
    subprocess.run(reference.python("-c", AS_NOVA, reference.state / "secrets/identity-compute"), check=True)


@pytest.mark.long
def test_an_application_credential_reaches_no_other_credential(reference: Site) -> None:
    assert reference.run("delegation").split() == ["200", "403", "403", "200", "400"]


@pytest.mark.long
def test_the_repeated_policy_rules_are_the_installed_defaults(reference: Site) -> None:
    ours = OF_RELEASE[reference.release]
    rules = {project: {name: (it.default, it.legacy) for name, it in own.items()} for project, own in ours.items()}
    assert "DIFFERENT" not in reference.on("ctl1", *program(reference, "policy_defaults"), json.dumps(rules))


@pytest.mark.long
def test_a_second_password_and_its_tokens_end_without_a_failed_request(reference: Site) -> None:
    reference.run("second_passwords", str(reference.file))
