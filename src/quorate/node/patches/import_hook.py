"""Changes a library when a service imports it. An earlier import would come before eventlet has prepared Python."""

from __future__ import annotations

import sys
from importlib.machinery import PathFinder

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable
    from typing import Any


def after_import(wanted: str, change: Callable[[Any], None]) -> None:
    """Passes the module of this name to `change` as soon as it is loaded."""

    class Finder:
        @staticmethod
        def find_spec(name: str, path: Any, target: Any = None) -> Any:
            spec: Any = PathFinder.find_spec(name, path, target) if name == wanted else None
            if spec:
                load = spec.loader.exec_module

                def exec_module(module: Any) -> None:
                    load(module)
                    change(module)

                spec.loader.exec_module = exec_module
            return spec

    sys.meta_path.insert(0, Finder)
