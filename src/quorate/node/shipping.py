"""The texts of the programs: as a package that `apply` installs, or as one program that is sent for one run.

A program that is sent imports its modules from memory. So it writes nothing on the node, and doesn't depend on the
installed version. A module's name here is its path without `.py`, such as `agents/links`.
"""

import hashlib
import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path

FOLDER = Path(__file__).parent
IMPORT = re.compile(r"^ *from quorate\.node\.([\w.]+) import (\([^)]*\)|.*)", re.MULTILINE)
"""Python's parser would delay each command. A test compares the two."""

FROM_MEMORY = """\
import sys
class Sent:
    texts = {texts!r}
    def find_spec(name, path, target=None):
        if name in Sent.texts:
            return type(sys.__spec__)(name, Sent, is_package=not Sent.texts[name])
    def create_module(spec):
        pass
    def exec_module(module):
        exec(compile(Sent.texts[module.__name__], module.__name__, "exec"), vars(module))
sys.meta_path.insert(0, Sent)
exec(compile(Sent.texts[{main!r}], {main!r}, "exec"))
"""


@cache
def source(name: str) -> str:
    """The text of a module, or of another file such as `agents/drbd.sh`."""
    return (FOLDER / (name if "." in name else f"{name}.py")).read_text(encoding="utf-8")


@cache
def modules() -> frozenset[str]:
    """The names of all modules that can run on a node."""
    return frozenset(str(file.relative_to(FOLDER).with_suffix("")) for file in FOLDER.glob("*/**/[a-z]*.py"))


@cache
def needed(name: str) -> frozenset[str]:
    """A module and all that it imports, directly or not."""
    named = set()
    for origin, names in IMPORT.findall(source(name)):
        path = origin.replace(".", "/")
        named |= {path, *(f"{path}/{each}" for each in re.findall(r"\w+", names))}
    return frozenset({name}).union(*map(needed, named & modules()))


@cache
def package(names: frozenset[str]) -> Mapping[str, str]:
    """The files of a package `quorate` with these modules, by their paths."""
    files = {f"quorate/node/{name}.py": source(name) for name in sorted(names)}
    return {f"{folder}/__init__.py": "" for path in files for folder in Path(path).parents[:-1]} | files


@cache
def version(names: frozenset[str]) -> str:
    """A hash of these modules."""
    return hashlib.sha256(repr(package(names)).encode()).hexdigest()[:16]


def program(name: str) -> str:
    """The text of a program for one run, with the modules that it imports."""
    if needed(name) == {name}:
        return source(name)
    texts = {_dotted(path): text for path, text in package(needed(name)).items()}
    return FROM_MEMORY.format(texts=texts, main=_dotted(f"quorate/node/{name}"))


def _dotted(path: str) -> str:
    return path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
