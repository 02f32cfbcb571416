"""Each package's docstring is a map of it: one line for each module."""

import ast
import re
from pathlib import Path

import pytest

from quorate.cluster.model import Services

SOURCE = Path(__file__).parents[2] / "src"
PACKAGES = sorted(
    {
        str(file.parent.relative_to(SOURCE))
        for file in SOURCE.glob("quorate/*/**/*.py")
        if not file.is_relative_to(SOURCE / "quorate/examples")  # a link, with the labs of the examples
    }
)


def modules(package: Path) -> set[str]:
    """Modules and subpackages."""
    found = {file.stem for file in package.glob("*.py")} | {file.parent.name for file in package.glob("*/*.py")}
    if package.name == "services":  # its docstring explains the folders of services as a whole
        found -= Services.model_fields.keys()
    return found - {"__init__", "__main__"}


def is_named(module: str, text: str) -> bool:
    """Whether a line begins with it, or it stands in a column or list of its own, or between backticks."""
    return bool(re.search(rf"(^ *|  |, ){module}(,|  |$)|^ *{module} |`{module}`", text, re.MULTILINE))


@pytest.mark.parametrize("package", PACKAGES)
def test_the_docstring_names_each_module(package: str) -> None:
    file = SOURCE / package / "__init__.py"
    text = ast.get_docstring(ast.parse(file.read_text())) if file.exists() else None
    missing = sorted(module for module in modules(file.parent) if not is_named(module, text or ""))
    assert not missing, (
        f"The docstring of src/{package}/__init__.py doesn't name {', '.join(missing)}. "
        "Add a line for each, `module   its job`, as in src/quorate/design/__init__.py."
    )
