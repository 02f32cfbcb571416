"""The names of users' servers and volumes can't imitate Quorate's advice."""

from types import SimpleNamespace

from quorate.cli.backups.restore import _show_prospect
from quorate.reconcile.corrections import Correction
from quorate.reconcile.differences import Difference


def test_a_name_adds_no_line_to_a_restore(capsys):
    text = "Volume \x1b[2J\n  Run this"
    _show_prospect(
        SimpleNamespace(corrections=[Correction("", text)], differences=[Difference("", "", text)], silent=())
    )
    assert capsys.readouterr().out.splitlines()[1::2] == [r"  Volume \x1b[2J\n  Run this"] * 2
