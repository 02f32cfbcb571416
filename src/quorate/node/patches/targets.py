"""The one way in which a patch changes upstream code. It declares its target, and `install` checks that first.

    @wraps("nova.rpc", "get_server(target, endpoints, serializer)")
    def checked_server(get_server, target, endpoints, serializer=None): ...

A target is a name in a module, with the parameters that the patch relies on:

    Class.method               it exists, here or in a base class
    Class.method(a, b)         it has exactly these parameters
    Class.method(a, ..., z)    `a` is the first one, and `z` is among the others

With `only="2025.1"`, other releases of OpenStack neither check nor get the patch. Where releases differ in a target,
put one `wraps` for each on the same function.

Write all of it as literals: `checking` reads them from the source. Python loads this module at its start, so it imports
nearly nothing.
"""

from __future__ import annotations

import gc
import sys
from importlib import import_module
from importlib.machinery import PathFinder

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Callable
    from types import ModuleType
    from typing import Any

DEBIAN = "2025.1"
MISSING = "doesn't exist"
ADVICE = "Use a release of Quorate that supports this version of the package, or install its earlier version again."


class Mismatch(RuntimeError):
    """A target isn't as declared. It is no ImportError or AttributeError, which libraries take for a missing option."""


def release() -> str:
    """The release of OpenStack in this Python, by a library that all services use. Without it, Debian's."""
    found = next(import_module("importlib.metadata").distributions(name="oslo.config"), None)
    return "2026.1" if found and int(found.version.partition(".")[0]) >= 10 else DEBIAN


class Patch:
    """Targets in one module. `change` gets the owner and the name of each."""

    def __init__(
        self, module: str, targets: tuple[str, ...], only: str, change: Callable[[Any, str], object] | Patch
    ) -> None:
        """Given a patch as `change`, it makes the same change, and installs that patch too."""
        self.module, self.targets, self._only = module, targets, only
        self._other = change if isinstance(change, Patch) else None
        self._change: Callable[[Any, str], object] = change._change if isinstance(change, Patch) else change
        path = sys._getframe(2).f_code.co_filename  # a launcher's module has the name of the launcher
        self.name = path.removesuffix(".py").replace(".", "/").rpartition("/node/")[2]

    def install(self) -> None:
        """Raises Mismatch before it changes anything. A saving only reports it, on standard error."""
        if self._other:
            self._other.install()
        if self._only and self._only != release():
            return
        try:
            places = [self._find(each) for each in self.targets]
        except Mismatch as error:
            if not is_optional(self.name):
                raise
            print(f"ERROR: {error}", file=sys.stderr)
        else:
            for owner, name in places:
                self._change(owner, name)

    def install_at_import(self) -> None:
        """Installs it when a service imports the library. An earlier import would precede eventlet's preparations.

        It waits for the whole package. A module that has lost its name would never come, and nothing would fail.
        """

        class Finder:
            @staticmethod
            def find_spec(name: str, path: Any, target: Any = None) -> Any:
                spec: Any = PathFinder.find_spec(name, path, target) if name == package else None
                if spec:
                    load = spec.loader.exec_module

                    def exec_module(module: Any) -> None:
                        load(module)
                        self.install()

                    spec.loader.exec_module = exec_module
                return spec

        package = self.module.partition(".")[0]
        sys.meta_path.insert(0, Finder)

    def _find(self, target: str) -> tuple[Any, str]:
        *path, name = names(target)
        try:
            owner = import_module(self.module)
        except ModuleNotFoundError as error:
            if not f"{self.module}.".startswith(f"{error.name}."):
                raise
            owner = None
        for each in path:
            owner = getattr(owner, each, None)
        is_missing = owner is None or not hasattr(owner, name)
        if found := MISSING if is_missing else difference(target, _parameters(getattr(owner, name), name)):
            effect = "The program runs without it." if is_optional(self.name) else "The program can't run without it."
            raise Mismatch(f"{describe(self.name, self.module, target, found)} {effect} {ADVICE}")
        return owner, name


def wraps(module: str, *targets: str, only: str = "") -> Callable[[Callable[..., Any] | Patch], Patch]:
    """Replaces functions or methods. The decorated function gets the original before their arguments."""

    def declare(function: Callable[..., Any] | Patch) -> Patch:
        if isinstance(function, Patch):
            return Patch(module, targets, only, function)

        def change(owner: Any, name: str) -> None:
            original = getattr(owner, name)

            def patched(*arguments: Any, **options: Any) -> Any:
                return function(original, *arguments, **options)

            import_module("functools").update_wrapper(patched, original)
            stored = next((vars(each)[name] for each in getattr(owner, "__mro__", ()) if name in vars(each)), None)
            setattr(owner, name, staticmethod(patched) if isinstance(stored, staticmethod) else patched)

        return Patch(module, targets, only, change)

    return declare


def sets(module: str, target: str, *, to: object, only: str = "") -> Patch:
    """Replaces a constant."""
    return Patch(module, (target,), only, lambda owner, name: setattr(owner, name, to))


def adds(module: str, target: str, *, only: str = "", **new: object) -> Patch:
    """Gives a class new attributes."""

    def change(owner: Any, name: str) -> None:
        for each in new.items():
            setattr(getattr(owner, name), *each)

    return Patch(module, (target,), only, change)


def requires(module: str, *targets: str, only: str = "") -> Patch:
    """Changes nothing. It is for internal names that a patch calls, or overrides in a subclass."""
    return Patch(module, targets, only, lambda _owner, _name: None)


def install(*patches: Patch | ModuleType) -> None:
    """Installs them in this order. A module stands for all of its patches."""
    for given in patches:
        for each in (given,) if isinstance(given, Patch) else vars(given).values():
            if isinstance(each, Patch):
                each.install()


def is_optional(patch: str) -> bool:
    """Whether a service may run without it."""
    return patch.startswith("patches/savings/")


def names(target: str) -> list[str]:
    """The path of a target within its module."""
    return target.partition("(")[0].split(".")


def difference(target: str, parameters: list[str] | None) -> str:
    """Empty if these parameters agree with the declared ones, or are unknown."""
    if parameters is None or "(" not in target:
        return ""
    first, is_open, others = target.partition("(")[2].removesuffix(")").replace(",", " ").partition("...")
    leading = parameters[: len(first.split())] if is_open else parameters
    is_same = leading == first.split() and {*others.split()} <= {*parameters}
    return "" if is_same else f"has the parameters ({', '.join(parameters)})"


def describe(patch: str, module: str, target: str, found: str) -> str:
    """The sentence for a mismatch."""
    return f"Quorate's patch {patch.removeprefix('patches/')} needs {module}.{target}, but that {found}."


def _parameters(function: Any, name: str) -> list[str] | None:
    """Those below all decorators, without `*` and `**`. None for compiled code, or if a decorator hides them."""
    layers = [function]
    for each in layers:
        if hasattr(each, "__wrapped__"):
            layers.append(each.__wrapped__)
        elif (code := getattr(each, "__code__", None)) and code.co_name == name:
            return [*code.co_varnames[: code.co_argcount + code.co_kwonlyargcount]]
        elif code:  # some decorators, such as those of oslo.messaging, have the original only in their closure
            layers += [it for it in gc.get_referents(*each.__closure__ or ()) if callable(it) and it not in layers]
    return None
