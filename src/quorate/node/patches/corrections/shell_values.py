"""Escapes `$` and `!` in the names that Horizon writes into `openrc` files (OSSN-0097). Debian has this fix."""

import re
from collections.abc import Callable
from importlib import import_module

from quorate.node.patches.targets import wraps


@wraps("horizon.templatetags.shellfilter", "shellfilter(value)", only="2026.1")
def escape(shellfilter: Callable[[str], str], value: str) -> str:
    """Leaves those that a fixed Horizon has escaped. The type tells Django that the text is no HTML."""
    text = shellfilter(value)
    return type(text)(re.sub(r"(\\.)|[$!]", lambda found: found[1] or f"\\{found[0]}", text))


def register() -> None:
    """Installs it. Templates take their filters from a table."""
    escape.install()
    module = import_module(escape.module)
    module.register.filter("shellfilter", module.shellfilter)
