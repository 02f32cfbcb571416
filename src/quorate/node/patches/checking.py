"""Compares the targets of the patches (`targets`) with Python's files on a host. It imports and changes none of them.

The request has the `root` folder of a system or a virtual environment, the `declared` targets, and optional `updates`:
versions by package. Their files count instead of the installed ones. The answer has the messages: `errors`, and
`warnings` for savings.

Packages that the host doesn't have are left out. Of a name that a module computes, only the existence is known.
"""

import ast
import glob
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from importlib.util import resolve_name
from typing import Any

from quorate.node.patches import targets

FOLDERS = ("usr/lib/python3/dist-packages", "usr/lib/python3.*", "lib/python3.*/site-packages")
DECLARING = ("wraps", "sets", "adds", "requires")


def declared(text: str, release: str = targets.DEBIAN) -> Iterator[tuple[str, str]]:
    """The modules and targets in the source of a patch, for this release of OpenStack."""
    for call in ast.walk(ast.parse(text)):
        if isinstance(call, ast.Call) and isinstance(call.func, ast.Name) and call.func.id in DECLARING:
            module, *own = map(ast.literal_eval, call.args)
            if all(ast.literal_eval(each.value) == release for each in call.keywords if each.arg == "only"):
                yield from ((module, each) for each in own)


class Tree:
    """The modules below a folder."""

    def __init__(self, root: str) -> None:
        self._root = root
        self._folders = [each for pattern in FOLDERS for each in glob.glob(pattern, root_dir=root)]
        self._replaced: dict[str, bytes | None] = {}
        self._parsed: dict[str, ast.Module] = {}

    def update(self, package: str, file: str) -> None:
        """Lays a .deb file over the tree. The files of the installed version disappear."""
        query = ("dpkg-query", f"--admindir={self._root}/var/lib/dpkg", "--listfiles", package)
        for path in subprocess.run(query, capture_output=True, text=True, check=False).stdout.splitlines():
            self._replaced.setdefault(path.lstrip("/"), None)  # another update may have taken the file over
        with (
            subprocess.Popen(("dpkg-deb", "--fsys-tarfile", file), stdout=subprocess.PIPE) as unpacking,
            tarfile.open(fileobj=unpacking.stdout, mode="r|") as archive,
        ):
            for each in archive:
                if each.isfile() and each.name.endswith(".py") and (content := archive.extractfile(each)):
                    self._replaced[os.path.normpath(each.name)] = content.read()
            unpacking.communicate()
        if unpacking.returncode:
            sys.exit(f"{file} is damaged. Run `apt-get clean`.")

    def has(self, module: str) -> bool:
        """Whether the package of this module is installed, or comes with an update."""
        paths = self._paths(module.partition(".")[0])
        return any(each in self._replaced or os.path.exists(f"{self._root}/{each}") for each in paths)

    def difference(self, module: str, target: str) -> str:
        """Empty if a target is as declared."""
        found = self._find(module, targets.names(target))
        if isinstance(found, ast.FunctionDef):
            named = (*found.args.posonlyargs, *found.args.args, *found.args.kwonlyargs)
            return targets.difference(target, [each.arg for each in named])
        return "" if found else targets.MISSING

    def _paths(self, module: str) -> list[str]:
        name = module.replace(".", "/")
        return [f"{folder}/{name}{end}" for folder in self._folders for end in ("/__init__.py", ".py")]

    def _path(self, module: str) -> str | None:
        for each in self._paths(module):
            if self._replaced[each] is not None if each in self._replaced else os.path.isfile(f"{self._root}/{each}"):
                return each
        return None

    def _find(self, module: str, names: list[str]) -> ast.AST | None:
        if names[1:] and self._path(inner := f"{module}.{names[0]}"):
            return self._find(inner, names[1:])
        if not (path := self._path(module)):
            return None
        if path not in self._parsed:
            if (text := self._replaced.get(path)) is None:
                with open(f"{self._root}/{path}", "rb") as file:
                    text = file.read()
            self._parsed[path] = ast.parse(text, path)
        package = module if path.endswith("/__init__.py") else module.rpartition(".")[0]
        return self._within(module, package, self._parsed[path], names)

    def _within(self, module: str, package: str, scope: ast.AST, names: list[str]) -> ast.AST | None:
        """Follows imports and base classes."""
        found = dict(_bindings(scope, package)).get(names[0])
        if isinstance(found, list):
            return self._find(found[0], [*found[1:], *names[1:]])
        if isinstance(found, ast.ClassDef) and names[1:]:
            return self._within(module, package, found, names[1:])
        inherited = (self._find(module, [*ast.unparse(it).split("."), *names]) for it in getattr(scope, "bases", ()))
        return found or next(filter(None, inherited), None)


def _bindings(scope: ast.AST, package: str) -> Iterator[tuple[str, ast.AST | list[str]]]:
    """The names of a module or class, each with its definition or the path that it imports."""
    for each in ast.iter_child_nodes(scope):
        if isinstance(each, ast.FunctionDef | ast.ClassDef):
            yield each.name, each
        elif isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store):
            yield each.id, each
        elif isinstance(each, ast.Import):
            for it in each.names:
                path = it.name.split(".")
                yield (it.asname, path) if it.asname else (path[0], path[:1])
        elif isinstance(each, ast.ImportFrom):
            origin = resolve_name("." * each.level + (each.module or ""), package).split(".")
            yield from ((it.asname or it.name, [*origin, it.name]) for it in each.names)
        else:
            yield from _bindings(each, package)


def _downloaded(package: str, version: str, spare: str) -> str:
    """The path of a .deb file.

    apt's cache lacks those of a local source, and those that are newer than the download.
    """
    setting = subprocess.check_output(("apt-config", "shell", "A", "Dir::Cache::Archives/d"), text=True)
    name = f"{package.partition(':')[0]}_{version.replace(':', '%3a')}_*.deb"
    if cached := glob.glob(setting.split("'")[1] + name):
        return cached[0]
    folder = tempfile.mkdtemp(dir=spare)
    if subprocess.call(("apt-get", "--quiet", "download", f"{package}={version}"), cwd=folder, stdout=sys.stderr):
        sys.exit(1)
    return f"{folder}/{os.listdir(folder)[0]}"


def check(request: dict[str, Any]) -> dict[str, list[str]]:
    """The answer to a request."""
    tree = Tree(request["root"])
    with tempfile.TemporaryDirectory() as spare:
        for package, version in request.get("updates", {}).items():
            tree.update(package, _downloaded(package, version, spare))
    answer: dict[str, list[str]] = {"errors": [], "warnings": []}
    for patch, module, target in request["declared"]:
        if tree.has(module) and (found := tree.difference(module, target)):
            kind = "warnings" if targets.is_optional(patch) else "errors"
            answer[kind].append(targets.describe(patch, module, target, found))
    return answer


if __name__ == "__main__":
    print(json.dumps(check(json.load(sys.stdin))))
