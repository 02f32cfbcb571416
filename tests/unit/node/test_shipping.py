"""How programs reach a node: from memory, or as a package with versions."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest
from tests import node_package

from quorate.node import shipping
from quorate.services.blocks import node_programs


def imports(name):
    for statement in ast.walk(ast.parse(shipping.source(name))):
        if isinstance(statement, ast.Import):
            yield from (each.name for each in statement.names)
        elif isinstance(statement, ast.ImportFrom):
            yield from (f"{statement.module}.{each.name}" for each in statement.names)


@pytest.mark.parametrize("name", sorted(shipping.modules()))
def test_a_program_gets_all_that_it_imports(name):
    on_nodes = {*sys.stdlib_module_names, *(("sqlalchemy", "pymysql") if name.startswith("patches/") else ())}
    others = [each.split(".") for each in imports(name) if each.partition(".")[0] not in on_nodes]
    assert all({"/".join(words[2:]), "/".join(words[2:-1])} & shipping.needed(name) for words in others), others


def test_a_sent_program_ignores_the_installed_package_and_writes_nothing(tmp_path):
    node_package.write_modules(tmp_path, "inspection/logins", {"shared/owner": "raise SystemExit('installed')"})
    before = set(tmp_path.rglob("*"))
    argv = [sys.executable, "-ESs", "-c", shipping.program("inspection/logins")]
    assert subprocess.check_output(argv, cwd=tmp_path, input="[]", text=True) == "[]\n"
    assert set(tmp_path.rglob("*")) == before


@pytest.fixture
def change(monkeypatch):
    """Makes a new version, with one more line in a module."""
    source = shipping.source

    def forget():
        for cached in (shipping.package, shipping.version, node_programs.package):
            cached.cache_clear()

    def append(module, line):
        monkeypatch.setattr(shipping, "source", lambda name: source(name) + (line if name == module else ""))
        forget()

    yield append
    forget()


def test_only_the_launchers_of_changed_programs_change(change):
    def launchers():
        return {node_programs.launcher(name, name) for name in ("galera/state", "galera/start", "galera/eviction")}

    before = launchers()
    change("galera/sql_socket", "NEW = 1\n")
    assert {file.path for file in launchers() - before} == {"galera/state", "galera/eviction"}


RELEASED = """
    balancer_agent balancer_api balancer_sync broker_failover compute_api compute_node compute_workers hang_timer
    identity_api image_api libraries metadata_agent network_api network_workers shared_memory volume_backups
"""
"""What the launchers of earlier releases run, as `patches/NAME`."""


def test_earlier_launchers_work_until_they_are_replaced(tmp_path):
    program = "import sys, quorate\nfor name in sys.argv[1:]: print(quorate.code(f'patches/{name}').co_filename)"
    argv = [sys.executable, "-BESs", "-c", program, *RELEASED.split()]
    found = subprocess.check_output(argv, cwd=node_package.install(tmp_path), text=True)
    assert [Path(each).stem for each in found.splitlines()] == RELEASED.split()


def test_a_running_process_keeps_its_version(tmp_path, change):
    program = "import quorate; input('.'); from quorate.node.shared import errors; print(hasattr(errors, 'NEW'))"
    argv, folder = [sys.executable, "-BESs", "-c", program], node_package.install(tmp_path)
    with subprocess.Popen(argv, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as earlier:
        assert earlier.stdout.read(1) == "."
        change("shared/errors", "NEW = 1\n")
        node_package.install(tmp_path)
        assert earlier.communicate("\n")[0] == "False\n"
    assert subprocess.check_output(argv, cwd=folder, input="\n", text=True) == ".True\n"
    assert len(list(Path(f"{tmp_path}{node_programs.VERSIONS}").iterdir())) == 2
