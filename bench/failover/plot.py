"""The outages as a picture: a row for each configuration, a dot for each trial.

The axis is logarithmic, as outages last from tenths of a second to minutes. A hollow dot is a lower bound.

The manual combines trials of several runs. They are in `PUBLISHED`. After a change of that table:

    python -m bench.failover.plot > docs/outages.svg
"""

import csv
import math
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from bench.failover.configurations import CONFIGURATIONS
from bench.failover.faults import FAULTS, TITLES
from bench.failover.summary import Seconds, outage
from bench.failover.trials import Trial
from lxml import etree

PUBLISHED = Path(__file__).parents[1] / "results/failover/outages.tsv"
WIDTH, LEFT, RIGHT = 760, 150, 20
"""Pixels of the whole picture, and beside the plot."""
ROW, HEADING, GAP = 20, 22, 28
FIRST, LAST = 0.1, 600.0
"""Seconds at both ends of the axis."""
TICKS = (0.1, 1, 10, 60, 600)
OWN, OTHER = "#1b6ec2", "#555555"


@dataclass(frozen=True)
class Dot:
    """The outage of one trial."""

    fault: str
    row: str
    """The name of its configuration. A remark may follow after a space."""
    round: int
    seconds: Seconds


def published() -> list[Dot]:
    """The trials of the manual."""
    with PUBLISHED.open() as file:
        _, *rows = csv.reader(file, delimiter="\t")
    return [
        Dot(fault, row, int(number), Seconds(float(time.lstrip("> ")), time.startswith(">")))
        for fault, row, number, time in rows
    ]


def position(seconds: float) -> float:
    """The horizontal position of a time. Times outside the axis are at its ends."""
    share = math.log(min(max(seconds, FIRST), LAST) / FIRST) / math.log(LAST / FIRST)
    return round(LEFT + share * (WIDTH - LEFT - RIGHT), 1)


def draw(trials: Sequence[Trial]) -> bytes:
    """The picture of these trials, as SVG."""
    return draw_dots([Dot(each.fault, each.configuration, each.round, outage(each)) for each in trials])


def draw_dots(dots: Sequence[Dot]) -> bytes:
    """The picture as SVG."""
    picture = etree.Element("svg", {"xmlns": "http://www.w3.org/2000/svg", "font-family": "sans-serif"})
    etree.SubElement(picture, "rect", width="100%", height="100%", fill="white")
    top = GAP
    for fault in FAULTS:
        if of_fault := [dot for dot in dots if dot.fault == fault]:
            top = _panel(picture, fault, of_fault, top)
    for name, value in {"width": WIDTH, "height": top, "viewBox": f"0 0 {WIDTH} {top}", "font-size": 12}.items():
        picture.set(name, str(value))
    return etree.tostring(picture, pretty_print=True)


def _panel(picture: etree._Element, fault: str, dots: Sequence[Dot], top: int) -> int:
    """Adds the rows of a fault. Returns where the next one begins."""
    _write(picture, f"{fault}: {TITLES[fault]}", 4, top, **{"font-weight": "bold"})
    rows = {dot.row: name for name in CONFIGURATIONS for dot in dots if dot.row.split()[0] == name}
    start, end = top + HEADING - ROW // 2, top + HEADING + ROW * len(rows) - ROW // 2
    for tick in TICKS:
        x = str(position(tick))
        etree.SubElement(picture, "line", x1=x, x2=x, y1=str(start), y2=str(end), stroke="#dddddd")
        _write(picture, f"{tick:g} s", position(tick), end + 12, **{"text-anchor": "middle"})
    for number, (row, name) in enumerate(rows.items()):
        y = top + HEADING + number * ROW
        colour = OWN if CONFIGURATIONS[name].counterpart == name else OTHER
        _write(picture, row, LEFT - 10, y + 4, fill=colour, **{"text-anchor": "end"})
        for dot in dots:
            if dot.row == row:
                _dot(picture, dot, y, colour)
    return end + 12 + GAP


def _dot(picture: etree._Element, dot: Dot, y: int, colour: str) -> None:
    fill = "white" if dot.seconds.at_least else colour
    place = {"cx": str(position(dot.seconds.value)), "cy": str(y), "r": "4"}
    circle = etree.SubElement(picture, "circle", {**place, "fill": fill, "stroke": colour})
    etree.SubElement(circle, "title").text = f"{dot.row}, round {dot.round}: {dot.seconds} s"


def _write(picture: etree._Element, text: str, x: float, y: float, **style: str) -> None:
    etree.SubElement(picture, "text", {"x": str(x), "y": str(y), "fill": "#222222", **style}).text = text


if __name__ == "__main__":
    sys.stdout.buffer.write(draw_dots(published()))
