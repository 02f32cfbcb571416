"""Orders things that depend on each other, and finds their cycles."""

from collections.abc import Callable, Iterable
from graphlib import CycleError
from typing import TypeVar

T = TypeVar("T")


def children_first(starts: Iterable[T], children: Callable[[T], Iterable[T]]) -> list[T]:
    """The starts and everything below them, each after its children.

    Unlike `graphlib`, it follows the given order, so a message about a cycle starts where its reader does.

    Raises:
        CycleError: its second argument has the members of the first cycle, each once.
    """
    done: dict[T, None] = {}
    for start in starts:
        path = {} if start in done else {start: iter(children(start))}
        while path:
            last, below = next(reversed(path.items()))
            child = next((each for each in below if each not in done), None)
            if child is None:
                done[last] = None
                del path[last]
            elif child in path:
                raise CycleError("there is a cycle", [*path][[*path].index(child) :])
            else:
                path[child] = iter(children(child))
    return list(done)
