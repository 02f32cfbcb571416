"""A problem that prevents a safe `apply`. All problems are reported together, before anything is changed."""

import textwrap
from collections.abc import Sequence
from dataclasses import dataclass

from quorate.errors import Refused


@dataclass(frozen=True)
class Obstacle:
    """One problem on a host, and its solution."""

    host: str
    what: str
    todo: str


class Obstructed(Refused):
    """Obstacles were found. `changed`: only after some steps had run."""

    def __init__(self, obstacles: Sequence[Obstacle], *, changed: bool = False) -> None:
        self.obstacles = tuple(obstacles)
        lines = "\n".join(f"{each.host}: {each.what}\n    -> {each.todo}" for each in obstacles)
        count = "1 problem" if len(obstacles) == 1 else f"{len(obstacles)} problems"
        super().__init__(
            f"{count} must be solved first:\n{textwrap.indent(lines, '  ')}",
            means="`apply` stopped there. Completed steps stay in place."
            if changed
            else "Nothing was changed on any host.",
            todo="Solve them, then run the same command again.",
        )
