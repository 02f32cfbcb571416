"""A patch declares its targets. A service that starts and the check of the source come to the same result."""

import ast
import subprocess
import sys

import pytest
from tests.node_package import write_modules

from quorate.node import shipping
from quorate.node.patches import checking
from quorate.steps.host.patch_targets import patch_targets

UPSTREAM = {
    "__init__": "",
    "base": "class Base:\n    def inherited(self, a):\n        return a\n",
    "manager": """
import functools
import up.base
from . import base as renamed
from up.base import Base

def decorate(function):
    return functools.wraps(function)(lambda *arguments, **options: function(*arguments, **options))

def hide(function):
    return lambda *arguments: function(*arguments)

class Manager(Base):
    LIMIT = 1
    @decorate
    @hide
    @decorate
    def decorated(self, a, b=2, *more, c=3): return a
    @staticmethod
    def static(a): return a

class Second(renamed.Base): pass
if True:
    class Third(dict, up.base.Base): pass
""",
}
SITE = "lib/python3.13/site-packages"


def start(root, patch, program, kind="safety"):
    """Runs a program with the module `patch`."""
    (folder := root / SITE / "up").mkdir(parents=True)
    for name, text in UPSTREAM.items():
        (folder / f"{name}.py").write_text(text)
    write_modules(folder.parent, "patches/targets", {f"patches/{kind}/patch": patch})
    first = f"from quorate.node.patches.{kind} import patch\nfrom quorate.node.patches.targets import install\n"
    argv = [sys.executable, "-BESs", "-c", first + program]
    return subprocess.run(argv, cwd=folder.parent, capture_output=True, text=True, check=False)


def doubling(module, target):
    return f"""from quorate.node.patches.targets import wraps
@wraps({module!r}, {target!r})
def double(original, *arguments): return 2 * original(*arguments)
"""


@pytest.mark.parametrize(
    ("module", "target", "found"),
    [
        ("up.manager", "Manager.decorated(self, a, b, c)", ""),
        ("up.manager", "Manager.decorated(self, a, ..., c)", ""),
        ("up.manager", "Manager.static(a)", ""),
        ("up.manager", "Manager.LIMIT", ""),
        ("up.manager", "Second.inherited(self, a)", ""),
        ("up.manager", "Third.inherited(self, ...)", ""),
        ("up.manager", "Manager.decorated(self, a)", "has the parameters (self, a, b, c)"),
        ("up.manager", "Manager.decorated(self, b, ...)", "has the parameters (self, a, b, c)"),
        ("up.manager", "Manager.decorated(self, ..., d)", "has the parameters (self, a, b, c)"),
        ("up.manager", "Manager.inherited(self)", "has the parameters (self, a)"),
        ("up.manager", "Third.deleted", "doesn't exist"),
        ("up.manager", "Deleted.static", "doesn't exist"),
        ("up.deleted", "Manager.static", "doesn't exist"),
    ],
)
def test_a_service_starts_only_with_the_declared_target(tmp_path, module, target, found):
    done = start(tmp_path, text := doubling(module, target), "install(patch)")
    request = {"root": str(tmp_path), "declared": [("patches/safety/patch", *each) for each in checking.declared(text)]}
    expected = [f"Quorate's patch safety/patch needs {module}.{target}, but that {found}."] if found else []
    assert checking.check(request) == {"errors": expected, "warnings": []}
    assert done.returncode == bool(found), done.stderr
    assert all(f"{each} The program can't run without it. Use a release" in done.stderr for each in expected)


@pytest.mark.parametrize("method", ["decorated", "static", "inherited"])
def test_each_kind_of_method_is_wrapped_in_its_class_alone(tmp_path, method):
    calls = f"print(Manager().{method}(1), Second().inherited(1))"
    done = start(
        tmp_path, doubling("up.manager", f"Manager.{method}"), f"install(patch)\nfrom up.manager import *\n{calls}"
    )
    assert done.stdout == "2 1\n", done.stderr


@pytest.mark.parametrize(
    ("library", "release", "target", "printed"),
    [("9.7.1", "2025.1", "Manager.static", "2 1\n"), ("10.3.0", "2026.1", "Manager.inherited", "1 2\n")],
)
def test_each_release_gets_its_own_targets(tmp_path, library, release, target, printed):
    (record := tmp_path / SITE / f"oslo_config-{library}.dist-info").mkdir(parents=True)
    (record / "METADATA").write_text(f"Version: {library}\n")
    text = """from quorate.node.patches.targets import requires, wraps
gone = requires("up.deleted", "function", only="2024.1")
@wraps("up.manager", "Manager.static", only="2025.1")
@wraps("up.manager", "Manager.inherited", only="2026.1")
def double(original, *arguments): return 2 * original(*arguments)
"""
    calls = "install(patch)\nfrom up.manager import *\nprint(Manager.static(1), Manager().inherited(1))"
    done = start(tmp_path, text, calls)
    assert done.stdout == printed, done.stderr
    assert [*checking.declared(text, release)] == [("up.manager", target)]


def test_a_service_starts_without_a_saving(tmp_path):
    done = start(tmp_path, doubling("up.manager", "deleted"), "install(patch); print('runs')", "savings")
    assert done.stdout == "runs\n"
    assert done.stderr.startswith("ERROR: Quorate's patch savings/patch needs up.manager.deleted")


def test_a_library_without_the_module_of_its_patch_cannot_be_imported(tmp_path):
    program = "patch.double.install_at_import(); print('waits')\ntry: import up\nexcept ImportError: pass"
    done = start(tmp_path, doubling("up.deleted", "function"), program, "corrections")
    assert (done.returncode, done.stdout) == (1, "waits\n")
    assert "needs up.deleted.function, but that doesn't exist" in done.stderr


NOT_UPSTREAM = ("uwsgi.post_fork_hook", "instance.save", "os.environ[", "sys.modules[LOCAL")
"""uWSGI's interface for applications, a method of one record, variables, and Horizon's module for settings."""


def assignments(text):
    """Those that change an imported object, or put a function into any."""
    nodes = list(ast.walk(ast.parse(text)))
    own = {each.name for each in nodes if isinstance(each, ast.FunctionDef)}
    foreign = {"import_module", *((it.asname or it.name).split(".")[0] for it in nodes if isinstance(it, ast.alias))}

    def root(node):
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("vars", "type", "getattr"):
            return root(node.args[0])
        if isinstance(node, ast.Call):  # the result of another call is a record
            return root(node.func) if isinstance(node.func, ast.Name) else None
        return root(node.value) if isinstance(node, ast.Attribute | ast.Subscript) else getattr(node, "id", None)

    pairs = []
    for each in nodes:
        if isinstance(each, ast.Assign | ast.AnnAssign | ast.AugAssign | ast.NamedExpr):
            for target in getattr(each, "targets", None) or [each.target]:
                are_tuples = isinstance(target, ast.Tuple) and isinstance(each.value, ast.Tuple)
                pairs += zip(target.elts, each.value.elts, strict=True) if are_tuples else [(target, each.value)]
        elif isinstance(each, ast.Call) and ast.unparse(each.func) in ("setattr", "delattr"):
            yield ast.unparse(each)
    for target, value in pairs * 2:
        if isinstance(target, ast.Name) and root(value) in foreign - {"Counter"}:
            foreign.add(target.id)
    for target, value in pairs:
        is_function = isinstance(value, ast.Lambda) or getattr(value, "id", None) in own
        if isinstance(target, ast.Attribute | ast.Subscript) and (is_function or root(target) in foreign):
            yield ast.unparse(target)


@pytest.mark.parametrize(
    "text",
    [
        "import_module('nova').LIMIT = 1",
        "nova = import_module('nova'); manager, other = nova.Manager, 1; manager.start = wrap(manager.start)",
        "vars(import_module('nova'))['start'] = 1",
        "import pymysql; pymysql.connect = None",
        "def attempt(service): service.manager.set_up = attempt",
        "setattr(anything, 'start', 1)",
    ],
)
def test_an_assignment_to_upstream_code_is_found(text):
    assert [*assignments(text)]


def test_no_patch_changes_upstream_code_without_the_helper():
    patches = {each for each in shipping.modules() if each.startswith(("patches/", "interrupted/"))}
    found = {(name, each) for name in patches - {"patches/targets"} for each in assignments(shipping.source(name))}
    assert not {each for each in found if not each[1].startswith(NOT_UPSTREAM)}, "use quorate.node.patches.targets"
    assert len(patch_targets()) > 50
