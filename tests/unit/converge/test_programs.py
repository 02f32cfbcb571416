"""The package with Quorate's programs on a host."""

import asyncio
import dataclasses
from unittest.mock import AsyncMock

from quorate.converge.plan import differing
from quorate.hosts.facts import FileState
from quorate.services.blocks.node_programs import SWITCH, package
from quorate.steps.host.programs import InstallPrograms
from quorate.steps.step import Phase

from .settled import STEPS, bare, settled

OTHER = FileState("0" * 64, 0o644, "root", "root")


def repair(files):
    """The reason for the only change on a host with these files, and the paths that it writes."""
    view, hosts = settled(), AsyncMock()
    view["ctl1"] = dataclasses.replace(view["ctl1"], files={**view["ctl1"].files, **files})
    [planned] = differing(STEPS, view)
    asyncio.run(planned.step.do(hosts, view, print))
    return planned.why, [file.path for file in hosts.host.return_value.put_all.call_args.args[0]]


def test_an_interrupted_installation_continues_and_switches_last():
    rest = [file.path for file in package()[-4:-1]]
    assert repair({SWITCH: OTHER, **dict.fromkeys(rest)}) == ("another version", [*rest, SWITCH])


def test_a_changed_module_is_named_and_replaced():
    path = package()[-2].path
    assert repair({path: OTHER}) == (f"{path}: different content", [path])


def test_no_launcher_is_written_before_the_package():
    steps = [each.step for each in differing(STEPS, bare(), Phase.FILES) if each.step.host == "ctl1"]
    launchers = [place for place, step in enumerate(steps) if b"quorate.code" in getattr(step, "content", b"")]
    assert [type(step) for step in steps].index(InstallPrograms) < launchers[0]
