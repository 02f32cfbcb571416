"""Horizon's own settings have the shapes of Python's literals."""

import ast

import pytest

from quorate.cluster.loading import load
from quorate.cluster.text.writing import write
from quorate.cluster.twins.twin import twin
from quorate.services import dashboard

FILE = "cluster: c\nnodes: [n1, n2, n3]\nservices: {database: , identity: , dashboard: {settings: {OWN: %s}}}"


def part(value):
    cluster = load((FILE % value).encode(), "")
    assert load(write(cluster, {}).encode(), "") == cluster
    return dashboard.blueprint(cluster.services.dashboard, cluster)


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        ("[[default, Default, themes/default]]", [["default", "Default", "themes/default"]]),
        ("[{name: Help, external: true}]", [{"name": "Help", "external": True}]),
        ("{formats: [['', Select], [raw, Raw]], none: {}}", {"formats": [["", "Select"], ["raw", "Raw"]], "none": {}}),
        ("null", None),
        ("{default: {PASSWORD: {secret: a}}}", {"default": {"PASSWORD": "it's"}}),
        ("[[1, {secret: a}]]", [[1, "it's"]]),
    ],
)
def test_python_reads_the_same_value(value, expected):
    [file] = (each for each in part(value).files["n1"] if each.path == dashboard.SETTINGS)
    text = "".join(each if isinstance(each, str) else each.spell(b"it's").decode() for each in file.content)
    assert ast.literal_eval(text.partition("\nOWN = ")[2].splitlines()[0]) == expected


def test_a_nested_password_gets_a_warning():
    [problem] = part("[{password: plain}]").problems
    assert (problem.code, problem.severity, problem.path[-2:]) == ("secret-in-file", "warning", (0, "password"))


def test_a_twin_needs_no_secret_from_a_list():
    assert "{secret" not in twin((FILE % "[[1, {secret: a}]]").encode(), "").text
