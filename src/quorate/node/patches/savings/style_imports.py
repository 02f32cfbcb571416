"""Lists Horizon's static files once for its style sheets. Horizon walks all their folders for each `@import`."""

from collections.abc import Callable, Iterable
from functools import cache
from types import SimpleNamespace
from typing import Any

from quorate.node.patches.targets import wraps


@wraps("horizon.utils.scss_filter", "get_finders", only="2026.1")
@cache
def listed_once(get_finders: Callable[[], Iterable[Any]]) -> list[SimpleNamespace]:
    """One finder with the style sheets of all, in their order."""
    sheets = [each for finder in get_finders() for each in finder.list([]) if each[0].endswith(("css", ".sass"))]
    return [SimpleNamespace(list=lambda _ignored: sheets)]
