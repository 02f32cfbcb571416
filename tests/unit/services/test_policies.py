"""Quorate's policy rules extend those of the site."""

import pytest
from ruamel.yaml import YAML

from quorate.cluster.loading import load
from quorate.services import block_storage

FILE = "cluster: lab\nnodes: [a, b, c]\nservices: {database: , messaging: , identity: , image: , block-storage: %s}\n"
READER = "rule:xena_system_admin_or_project_reader"


def files(options: str, contents: dict[str, bytes]) -> dict[str, str]:
    cluster = load((FILE % f"{{settings: {{cinder.conf: {{oslo_policy: {{{options}}}}}}}}}").encode(), "lab.yaml")
    own = cluster.services.block_storage.model_copy(update={"contents": contents})
    cluster = cluster.model_copy(update={"services": cluster.services.model_copy(update={"block_storage": own})})
    return {each.path: "".join(map(str, each.content)) for each in block_storage.blueprint(own, cluster).files["a"]}


@pytest.mark.parametrize(
    ("options", "contents", "expected"),
    [
        ("", {}, f"{READER} or rule:admin_or_owner"),
        ("enforce_new_defaults: true", {"policy.yaml": b"# none", "policy.d/a": b"{"}, READER),
        ("", {"policy.yaml": b'"volume:get": "role:a"\n"volume:get": ""'}, "@"),
        ("", {"policy.d/9.yaml": b'"volume:get": role:b', "policy.yaml": b'"volume:get": role:a'}, "role:b"),
        ("policy_file: /etc/cinder/p", {"p": b'{"volume:get": [["a:1", "b:1"], ["c:1"]]}'}, "a:1 and b:1 or c:1"),
        ("policy_dirs: [own]", {"own/a.yaml": b'"volume:get": "!"', "unused/a.yaml": b'"volume:get": "@"'}, "!"),
    ],
)
def test_a_rule_keeps_what_it_would_have_been(options: str, contents: dict[str, bytes], expected: str) -> None:
    found = files(options, contents)
    rules = YAML(typ="safe").load(found["/etc/cinder/quorate.d/accounts.yaml"])
    assert rules["volume:get"] == f"({expected}) or role:quorate-hypervisor"
    assert "policy_dirs = policy.d\npolicy_dirs = /etc/cinder/quorate.d\n" in found["/etc/cinder/cinder.conf"]
