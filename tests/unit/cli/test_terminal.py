"""Foreign text stays text, on each way to the terminal."""

import pytest
from rich.table import Table

from quorate import terminal
from quorate.cli import main
from quorate.cli.progress import progress
from quorate.errors import HostError
from quorate.terminal import styled

FOREIGN = "fa:ab:3e [red]x[/b] \\[ \x1b[2J\r\x9b\u202e\udcff"
SHOWN = r"fa:ab:3e [red]x[/b] \[ \x1b[2J\r\x9b\u202e\udcff"


def in_a_table(text):
    (table := Table("Name")).add_row(text)
    styled.show(table)


def in_progress(text):
    with progress().phase(text) as say:
        say(text)


WAYS = (terminal.out, terminal.warn, styled.show, in_a_table, in_progress)


@pytest.mark.parametrize("is_terminal", ["0", "1"])
@pytest.mark.parametrize(
    "way", [*WAYS, lambda text: styled.show(styled.red(text)), lambda text: main.show(HostError(text, todo=text))]
)
def test_text_is_neither_markup_nor_an_emoji_nor_a_control_character(way, is_terminal, capsys, monkeypatch):
    monkeypatch.setenv("TTY_COMPATIBLE", is_terminal)
    monkeypatch.setenv("COLUMNS", "200")
    way(FOREIGN)
    said = "".join(capsys.readouterr())
    assert said.count(SHOWN) == said.count("fa:") > 0
