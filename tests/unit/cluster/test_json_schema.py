"""`quorate schema`, with a real validator."""

import json
import subprocess
import sys
from pathlib import Path

import fastjsonschema
import pytest

from quorate.cluster.loading import load
from quorate.cluster.text.document import parse
from quorate.cluster.text.writing import spell

EXAMPLES = Path(__file__).parents[3] / "examples"


@pytest.fixture(scope="module")
def validate():
    return fastjsonschema.compile(json.loads(subprocess.check_output([sys.executable, "-m", "quorate", "schema"])))


@pytest.mark.parametrize("file", sorted(EXAMPLES.glob("*.yaml")), ids=lambda file: file.name)
def test_examples_are_valid_as_written_and_with_all_defaults(validate, file):
    for data in (parse(file.read_bytes(), "").data, spell(load(file.read_bytes(), ""))):
        assert validate(data) == data


@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        ("cluster: atlas", "", "cluster"),
        ("cpu_model:", "cpu-model:", "cpu-model"),
        ("token: 5s", "token: 5", "token"),
        ("16GiB", "16GB", "reserved_memory"),
        ("galera", "gallera", "replicated_by"),
        ("[tunnel,", "[tunnels,", "uses"),
        ("mtu: 9000", "mtu: jumbo", "mtu"),
    ],
)
def test_mistakes_are_marked(validate, old, new, named):
    with pytest.raises(fastjsonschema.JsonSchemaValueException, match=named):
        validate(parse((EXAMPLES / "site.yaml").read_text().replace(old, new).encode(), "").data)
