"""Lets stevedore list the installed plugins in one pass.

stevedore searches all entry points once for each group. That takes over a second, or a third of a program's start. It
saves the result, but separately for each user and search path, and only until a package changes.
"""

import sys
from importlib import import_module
from itertools import chain

from quorate.node.patches.targets import wraps


@wraps("stevedore._cache", "_build_cacheable_data()")
def by_group(_original: object) -> dict[str, object]:
    """The content of stevedore's cache."""
    groups: dict[str, dict[tuple[str, str, str], None]] = {}
    found = import_module("importlib.metadata").entry_points()
    for each in chain(*found.values()) if isinstance(found, dict) else found:  # a dict until Python 3.11
        groups.setdefault(each.group, {})[each.name, each.value, each.group] = None
    listed = {name: list(members) for name, members in groups.items()}
    return {"groups": listed, "sys.executable": sys.executable, "sys.prefix": sys.prefix}
