"""The programs of `quorate.node` in a folder of a test."""

from pathlib import Path

from quorate.node import shipping
from quorate.services.blocks import node_programs

NO_PATCH = '"""It has none."""'
COLD = {"patches/savings/warm_start": "def prepare(project):\n    pass\n"}


def write_modules(folder, name, replaced=None):
    """Writes the package that a program in this folder imports. `replaced` has other texts for some modules."""
    other = {f"quorate/node/{module}.py": text for module, text in (replaced or {}).items()}
    for path, text in {**shipping.package(shipping.needed(name)), **other}.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(text)


def install(root, *files):
    """Writes the package and these files of a design as `apply` does, with `root` in place of `/`."""
    for file in (*node_programs.package(), *files):
        path = Path(f"{root}{file.path}")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(file.content).replace('"/usr/lib/quorate/', f'"{root}/usr/lib/quorate/'))
        path.chmod(file.mode)
    return Path(f"{root}{node_programs.FOLDER}")
