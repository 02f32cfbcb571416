"""`quorate drill`: what there is, and what can't be asked for; nothing is held here."""

import dataclasses
import json
import shutil
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from quorate.cli.main import commands
from quorate.cli.testing import drill, drill_sequences
from quorate.cli.testing.drill_table import Display
from quorate.drill.faults import FAULTS
from quorate.drill.report import model
from quorate.drill.run.ordering import Options
from quorate.drill.sequences import replay
from quorate.drill.sequences.campaign import Attempt
from quorate.drill.tools import of_site
from quorate.errors import InputError, Refused
from quorate.hosts import Hosts
from quorate.site import Site
from quorate.site.lab_spec import spec_of


def run(*words: str) -> Result:
    result = CliRunner().invoke(commands(), ["drill", *words])
    if isinstance(result.exception, InputError | Refused):
        raise result.exception
    return result


def test_the_list_has_every_fault() -> None:
    listed = json.loads(run("--list", "--output", "json").output)
    assert [each["fault"] for each in listed] == list(FAULTS)
    by_name = {each["fault"]: each for each in listed}
    assert by_name["partition"]["held"] == "in a lab"
    assert by_name["loss"]["held"] == "anywhere"
    assert by_name["power-loss"]["fenced"] == "it must be"
    assert by_name["bmc-dead"]["fenced"] == "once healed"
    assert by_name["domain-loss"]["fenced"] == "as predicted"
    for name in FAULTS:
        assert name in run("--list").output


def test_a_lab_has_what_every_fault_needs(tmp_path: Path) -> None:
    file, example = tmp_path / "lab.yaml", Path(__file__).parents[3] / "examples/lab.yaml"
    file.write_text(example.read_text().replace("  messaging:", "    backup: {to: /srv/backup}\n  messaging:"))
    site = Site.open(file)
    here = of_site.tools(site, Hosts([]))
    assert {name: fault.missing(here) for name, fault in FAULTS.items() if fault.safe and fault.missing(here)} == {}
    (site.folder / "lab").mkdir(parents=True)
    (site.folder / "lab/lab.json").write_text(f'{{"spec": {spec_of(site).model_dump_json()}}}')
    lab = of_site.tools(site, Hosts([]))
    assert {name: fault.missing(lab) for name, fault in FAULTS.items() if fault.missing(lab)} == {}
    containers = dataclasses.replace(lab, in_containers=True)
    assert {"panic", "lying-disk", "memory-exhausted"} < {name for name in FAULTS if FAULTS[name].missing(containers)}
    assert not FAULTS["power-loss"].missing(containers)


def test_a_drill_that_was_not_held_is_among_the_others_for_programs() -> None:
    told = drill.as_data(Attempt("kill", "ctl1", model.Result.REFUSED, None, "the cluster isn't ready", "/drills/one"))
    assert json.loads(json.dumps(told)) == {
        "fault": "kill",
        "on": "ctl1",
        "result": "refused",
        "kept": False,
        "why": "the cluster isn't ready",
        "folder": "/drills/one",
    }


@pytest.mark.parametrize(
    "words",
    [
        (),
        ("kill",),
        ("--on", "one"),
        ("kill", "--on", "active:database", "--all"),
        ("--all", "--random"),
        ("--random", "--on", "one"),
        ("--replay", "somewhere", "--random"),
    ],
)
def test_half_an_order_is_none(words: tuple[str, ...]) -> None:
    with pytest.raises(InputError, match="name a FAULT"):
        run(*words)


@pytest.mark.parametrize("words", [(), ("--on-production", "databas")])
def test_a_real_cluster_is_broken_only_by_its_name(tmp_path: Path, words: tuple[str, ...]) -> None:
    file = tmp_path / "site.yaml"
    shutil.copy(Path(__file__).parents[3] / "examples/database.yaml", file)
    with pytest.raises(Refused, match="would run on the real cluster"):
        run("kill", "--on", "active:database", "--file", str(file), *words)


@pytest.mark.parametrize("words", [(), ("--on-production", "database")])
def test_no_real_cluster_loses_its_disks(tmp_path: Path, words: tuple[str, ...]) -> None:
    file = tmp_path / "site.yaml"
    shutil.copy(Path(__file__).parents[3] / "examples/database.yaml", file)
    with pytest.raises(Refused, match="all-hosts-lost is allowed in a lab only") as caught:
        run("all-hosts-lost", "--file", str(file), *words)
    assert caught.value.means == "It deletes the disks of all nodes."


def test_a_fault_that_is_not_there() -> None:
    with pytest.raises(InputError) as error:
        run("partion", "--on", "one")
    assert "`partition`" in error.value.todo


def test_only_a_sequence_is_made_shorter() -> None:
    with pytest.raises(InputError, match="`--shrink` needs a series"):
        run("--random", "--shrink")


@pytest.mark.parametrize("span", ["", "30", "m", "0m", "half an hour"])
def test_how_long_is_a_time(span: str) -> None:
    with pytest.raises(InputError, match="valid duration"):
        run("--random", "--for", span)


@pytest.mark.parametrize(("span", "seconds"), [("30m", 1800), ("30min", 1800), ("90s", 90), ("2h", 7200)])
def test_times(span: str, seconds: float) -> None:
    assert drill_sequences.seconds(span) == seconds


def test_a_folder_without_a_drill_is_not_held_again(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="the folder has neither"):
        run("--replay", str(tmp_path))


def test_a_drill_of_another_cluster_is_not_held_again_here(tmp_path: Path) -> None:
    file = tmp_path / "site.yaml"
    shutil.copy(Path(__file__).parents[3] / "examples/database.yaml", file)
    site = Site.open(file)
    past = replay.SavedSeries(tmp_path, site.cluster.model_copy(update={"name": "other"}), None, (), ())
    with pytest.raises(InputError, match="of cluster other"):
        drill_sequences.repeat_saved(site, past, Options(), Display(), shrink=False)
