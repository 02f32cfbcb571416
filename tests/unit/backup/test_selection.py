"""What a restore may replace."""

import dataclasses

import pytest

from quorate.backup import selection
from quorate.backup.catalogue import Backup
from quorate.backup.scratch import Comparison, Keys
from quorate.backup.selection import Selection
from quorate.errors import InputError, Refused

MADE = Backup("20270201T030000Z", "small", 1801450800.0, "11.8.3-MariaDB", 1, "", 1, None)
ROWS = {"keystone": {"user": 3, "project": 2, "password": 1}, "glance": {"images": 1}}
USER, PROJECT, PASSWORD = (("keystone", name) for name in ("user", "project", "password"))
REFERENCES = frozenset({(USER, PROJECT), (PASSWORD, USER)})
FOUND = Comparison(backup=ROWS, live=ROWS, fixed={}, keys=Keys(REFERENCES, REFERENCES))


def test_only_databases_of_the_backup_that_can_be_exchanged() -> None:
    rows = {"keystone": {"user": 3}, "other": {}}
    found = Comparison(backup=rows, live=rows, fixed={"other": "triggers"})
    assert selection.of_databases(found, ["keystone", "keystone"], MADE) == Selection(("keystone",))
    with pytest.raises(InputError, match="`glance` isn't in backup"):
        selection.of_databases(found, ["glance"], MADE)
    with pytest.raises(Refused, match=r"can't be exchanged: other \(triggers\)"):
        selection.of_databases(found, [], MADE)


@pytest.mark.parametrize("written", ["keystone", "keystone.", ".user", "", "."])
def test_a_table_needs_its_database(written: str) -> None:
    with pytest.raises(InputError, match="doesn't have the form"):
        selection.parse([written])


def test_names_of_tables() -> None:
    assert selection.parse(["keystone.user", "a.b.c", "keystone.user"]) == [USER, ("a", "b.c")]


def test_a_table_that_is_not_in_the_backup() -> None:
    with pytest.raises(InputError, match=r"`keystone\.usr` isn't in backup 2027") as caught:
        selection.of_tables(FOUND, [("keystone", "usr")], MADE)
    assert caught.value.todo == "Did you mean `keystone.user`?"
    with pytest.raises(InputError, match=r"`nova\.instances` isn't in backup") as caught:
        selection.of_tables(FOUND, [("nova", "instances")], MADE)
    assert caught.value.todo == "Choose one of: `keystone`, `glance`."


def test_a_table_of_a_deleted_database() -> None:
    found = dataclasses.replace(FOUND, live={"glance": {}})
    with pytest.raises(InputError, match="the database keystone no longer exists") as caught:
        selection.of_tables(found, [USER], MADE)
    assert caught.value.todo == "Restore all of it: `--database keystone`."


def test_all_tables_that_depend_on_one_are_named_at_once() -> None:
    with pytest.raises(InputError, match=r"keystone\.user refers to keystone\.project") as caught:
        selection.of_tables(FOUND, [PROJECT], MADE)
    assert caught.value.todo == "Restore the others, too: --table keystone.password --table keystone.user"
    chosen = selection.of_tables(FOUND, [PROJECT, USER, PASSWORD], MADE)
    assert str(chosen) == "keystone.project, keystone.user, keystone.password"
    assert (PROJECT in chosen, ("keystone", "role") in chosen, ("glance", "images") in chosen) == (True, False, False)


def test_a_table_without_any_that_refers_to_it() -> None:
    assert selection.of_tables(FOUND, [PASSWORD], MADE) == Selection(("keystone",), {"keystone": ("password",)})


def test_a_deleted_table_needs_no_others() -> None:
    found = dataclasses.replace(FOUND, live={"keystone": {"user": 3, "password": 1}})
    assert selection.of_tables(found, [PROJECT], MADE).tables == {"keystone": ("project",)}
    with pytest.raises(InputError, match=r"keystone\.user refers to keystone\.project, which no longer exists"):
        selection.of_tables(found, [USER, PASSWORD], MADE)


def test_a_newer_table_that_refers_to_a_restored_one() -> None:
    newer = ("keystone", "newer")
    live = {**ROWS, "keystone": {**ROWS["keystone"], "newer": 1}}
    found = dataclasses.replace(FOUND, live=live, keys=Keys(REFERENCES, REFERENCES | {(newer, PASSWORD)}))
    with pytest.raises(InputError, match=r"keystone\.newer refers to keystone\.password") as caught:
        selection.of_tables(found, [PASSWORD], MADE)
    assert caught.value.todo.startswith("The backup doesn't have keystone.newer.")


def test_databases_that_refer_to_each_other() -> None:
    keys = frozenset({(("glance", "images"), PROJECT)})
    found = dataclasses.replace(FOUND, keys=Keys(keys, keys))
    with pytest.raises(InputError, match=r"glance\.images refers to keystone\.project") as caught:
        selection.of_databases(found, ["keystone"], MADE)
    assert caught.value.todo == "Restore the others, too: --database glance"
    assert selection.of_databases(found, [], MADE).databases == ("keystone", "glance")
