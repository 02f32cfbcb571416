"""Seeded histories of users' requests, failures and operators' commands.

Always: a server runs at most once, keeps its writes and volumes, and no node reboots under it after `maintain`.
At the end, unless a restore or an error of libvirt has left work for an operator: its records agree with its domain.

`make nova SEEDS=200` tries more histories, and `SEED=17 LOG=1` shows one.
"""

import contextlib
import os
import random
from unittest import mock

from nova.compute.power_state import RUNNING

from quorate.errors import QuorateError
from quorate.node.patches.safety import failed_cells, stale_calls
from quorate.node.shared.errors import Failed
from quorate.operations import draining

from . import cloud, commands, invariants
from .forks import Trials
from .machines import CONTROLLER

FIRST = int(os.environ.get("SEED") or 0)
SEEDS = range(FIRST, FIRST + int(os.environ.get("SEEDS") or (1 if "SEED" in os.environ else 6)))
EVENTS = 8
QUERIES = ("instance_get_all_by_filters_sort", "migration_get_all_by_filters")


class History:
    def __init__(self, test, seed):
        self.cloud, self.chance, self.backup = test, random.Random(seed), None
        self.volumes, self.needs_operator, self.events = {test.volume}, False, []

    def run(self):
        kinds = {self.request: 4, self.interrupted_request: 4, self.request_to_a_dead_node: 4, self.maintain: 3}
        kinds |= {self.cut: 1, self.repair: 2, self.delay: 1, self.cloud.restart_daemon: 1, self.restore: 3}
        if self.chance.random() < 0.5:
            self.cloud.act("os-stop")
        for event in self.chance.choices([*kinds], [*kinds.values()], k=EVENTS):
            self.events.append(event.__name__)
            event()
            self.cloud.run_for(self.chance.choice((10, 20)))
            self.check_volumes()
        self.repair()
        self.cloud.run_for(20)
        self.cloud.run_until(lambda: not self.cloud.said and not invariants.unsettled(self.cloud))
        self.check_volumes()
        assert self.needs_operator or not (left := invariants.unsettled(self.cloud)), left

    def check_volumes(self):
        for each in self.cloud.hypervisors.values():
            if (domain := each.instances.get(self.cloud.server)) and domain.state == RUNNING:
                assert self.volumes <= domain.volumes, "a volume is lost"

    def request(self):
        test, server = self.cloud, self.cloud.record()
        spare = [each.volume_id for each in server.get_bdms() if each.volume_id not in (None, test.volume)]
        requests = {
            "stop": lambda: test.act("os-stop" if server.vm_state == "active" else "os-start"),
            "reboot": lambda: test.act("reboot", type="HARD"),
            "resize": lambda: test.act("resize", flavorRef="2" if server.flavor.flavorid == "1" else "1"),
            "migrate": lambda: test.act("os-migrateLive", host=None, block_migration="auto"),
            "snapshot": lambda: test.act("createImage", name="copy"),
            "attach": lambda: test.detach(spare[0]) if spare else test.attach(test.cinder.new()),
        }
        if server.vm_state == "resized":
            requests = {each: lambda each=each: test.act(each) for each in ("confirmResize", "revertResize")}
        elif server.vm_state == "stopped" and self.chance.random() < 0.7:
            requests = {"start": requests["stop"]}
        self.events.append(name := self.chance.choice([*requests]))
        with contextlib.suppress(Failed):
            requests[name]()

    def interrupted_request(self):
        left = self.chance.randrange(20)

        def before_step(program, what):
            nonlocal left
            if not (left := left - 1) + 1:
                is_cut = program != CONTROLLER and self.chance.random() < 0.7
                self.events.append(f"{'cut' if is_cut else 'kill'} of {program} before {what}")
                self.cut(program) if is_cut else self.cloud.kill(program)

        with mock.patch.object(self.cloud.machines, "before_step", before_step):
            self.request()

    def request_to_a_dead_node(self):
        self.cut(name := self.cloud.record().host)
        self.request()
        if not self.cloud.hypervisors[name].has_power and self.cloud.record().vm_state == "stopped":
            self.events.append("evacuation by an operator")
            with contextlib.suppress(Failed):
                self.cloud.fence(name)
                self.cloud.nova.act({"id": self.cloud.server}, "evacuate")
                self.cloud.machines.deliver()
                self.cloud.act("os-start")

    def cut(self, name=None):
        self.cloud.cut_power(name := name or self.chance.choice(cloud.NODES))
        self.chance.choice((self.cloud.power_on, self.cloud.broken.add, self.cloud.broken.discard))(name)

    def repair(self):
        self.cloud.broken.clear()
        self.cloud.machines.delayed.clear()
        for name in cloud.NODES:
            self.cloud.power_on(name)

    def delay(self):
        self.cloud.machines.delayed.add(self.chance.choice((*cloud.NODES, "conductor")))

    def maintain(self):
        test, name, fault = self.cloud, self.cloud.record().host, self.chance.choice(("none", "query", "libvirt"))
        self.events.append(fault)
        self.needs_operator |= fault == "libvirt"
        with contextlib.suppress(QuorateError), contextlib.ExitStack() as faults:
            if fault == "query":
                faults.enter_context(test.failing(self.chance.choice(QUERIES)))
                with contextlib.suppress(Failed):
                    assert test.nova.servers(), "a list is incomplete"
            faults.enter_context(mock.patch.object(cloud.Hypervisor, "is_failing", fault == "libvirt"))
            commands.maintain(test, name)
            domain = test.hypervisors[name].instances.get(test.server)
            assert not domain or domain.state != RUNNING, "a reboot under a running server"
            test.cut_power(name)
            test.power_on(name)
            test.run_for(10)
        with contextlib.suppress(Failed):
            commands.maintenance.end(test.nova, name)

    def restore(self):
        """The first one is the backup. `restore` tells the operator not to use servers that a silent node may have."""
        if not self.backup:
            self.backup = commands.back_up()
        elif all(each.has_power for each in self.cloud.hypervisors.values()):
            commands.restore(self.cloud, self.backup)
            self.needs_operator = True


class Search(cloud.Cloud):
    def setUp(self):
        super().setUp()
        self.volume = self.cinder.new()
        self.attach(self.volume)

    def search(self, seeds, until=None):
        trials = Trials(self)
        for seed in seeds:
            with trials.ending():
                if trials.fork(f"seed {seed}"):
                    history = History(self, seed)
                    trials.notes = history.events
                    history.run()
            if until and until in "".join(trials.failures):
                break
        return trials

    def assert_finds(self, symptom, first):
        """`first` is a seed that is known to find it, which saves time."""
        trials = self.search(range(first, 60), symptom)
        self.assertIn(symptom, "".join(trials.failures))

    def test_no_history_breaks_an_invariant(self):
        self.search(SEEDS).assert_passed()

    def test_it_finds_a_queued_call_that_starts_a_second_copy(self):
        with mock.patch.multiple(stale_calls, why_stale=lambda *_: "", _why_ended=lambda *_: ""):
            self.assert_finds("a second copy", 3)

    def test_it_finds_a_reboot_under_a_server_in_the_state_error(self):
        with mock.patch.object(draining.Hypervisor, "_running", mock.AsyncMock(return_value=[])):
            self.assert_finds("a reboot under", 8)

    def test_it_finds_a_failed_query_that_looks_like_an_empty_list(self):
        with mock.patch.object(failed_cells, "require", lambda _: None):
            self.assert_finds("a list is incomplete", 14)
