"""A host fails before each step of a request. The work ends, and the server keeps its data.

There are hundreds of trials. `make nova` runs a part of them, and `make nova EVERY=1` all.
"""

import contextlib
import os
from unittest import mock

from cinderclient.exceptions import ClientException
from neutronclient.common.exceptions import NeutronClientException as NeutronError
from oslo_messaging import MessagingTimeout

from nova import objects
from quorate.node.shared.errors import Failed

from . import cloud, invariants
from .forks import Trials
from .machines import CONTROLLER

EVERY, FIRST = (int(os.environ.get(name) or usual) for name, usual in (("EVERY", 13), ("FIRST", 0)))
FAULTS = ("kill", "reboot", "loss")
"""After a reboot, the node is back before it is fenced. After a loss it isn't, until the server has had its chance."""
UNANSWERED = {"Cinder": ClientException(502), "Instance.save": MessagingTimeout("no conductor")}
"""By the start of a step: its error if the controller fails that works on the request."""


class InCeph(cloud.Cloud):
    optional = frozenset()
    """The volumes that the request may detach."""

    def setUp(self):
        super().setUp()
        self.volume = self.cinder.new()
        self.attach(self.volume)

    def interrupt(self, request, state="active", errors=()):
        trials, steps, failed = Trials(self), [], []

        def before_step(program, what):
            peers = {"cmp1", "cmp2"} - {program} if what.startswith(("message", "hand over")) else ()
            of_program = ("kill",) if program == CONTROLLER else FAULTS
            faults = [*((program, it) for it in of_program), *((it, "loss") for it in sorted(peers))]
            faults += [(CONTROLLER, it) for it in errors if what.startswith(it) and program != CONTROLLER]
            for name, fault in faults:
                steps.append(title := f"{len(steps)}: {fault} of {name} before {what} on {program}")
                if (len(steps) - 1) % EVERY == FIRST and trials.fork(title):
                    self.machines.before_step = None
                    failed.extend((name, fault))
                    if fault in errors:
                        raise errors[fault]
                    self.kill(name) if fault == "kill" else self.cut_power(name)
                    return

        self.nova.disable(self.nova.services()["cmp3"], "so that cmp2 is the target")
        with trials.ending():
            self.machines.before_step = before_step
            with contextlib.suppress(Failed):
                request()
            self.machines.before_step = None
            if failed:
                self.recover(*failed)
            assert not (left := invariants.unsettled(self)), left
            empty = [each for each in self.glance.images.values() if each["status"] == "queued"]
            assert not empty or steps[-1].endswith("Instance.save on ctl"), "only `audit` finds one without a task"
            self.assertIn(self.record().vm_state, state.split())
            self.assertIn(
                self.volume, self.hypervisors[self.record().host].instances[self.server].volumes | self.optional
            )
        trials.assert_passed()

    def recover(self, name, fault):
        self.nova.enable(self.nova.services()["cmp3"])
        if fault == "loss":
            self.broken.add(name)
            self.run_until(lambda: not invariants.unsettled(self), 0)
        if name != CONTROLLER:
            self.power_on(name)
        self.run_for(cloud.TICK)
        self.run_until(lambda: not invariants.unsettled(self) and not self.said, 400)

    def test_a_resize(self):
        self.interrupt(lambda: self.act("resize", flavorRef="2"), "active resized", UNANSWERED)

    def test_a_confirmation(self):
        self.resize()
        self.interrupt(lambda: self.act("confirmResize"), "active resized")

    def test_a_revert(self):
        self.resize()
        self.interrupt(lambda: self.act("revertResize"), "active resized", UNANSWERED)

    def test_a_live_migration(self):
        self.interrupt(lambda: self.act("os-migrateLive", host=None, block_migration="auto"))

    def test_an_attachment(self):
        self.interrupt(lambda: self.attach(self.cinder.new()))

    def test_a_detachment(self):
        self.optional = {self.volume}
        self.interrupt(lambda: self.detach(self.volume))

    def test_a_snapshot(self):
        self.interrupt(lambda: self.act("createImage", name="copy"))

    def test_a_stop_and_a_start(self):
        self.interrupt(lambda: (self.act("os-stop"), self.act("os-start")), "active stopped")

    def resize(self):
        self.nova.disable(self.nova.services()["cmp3"], "so that cmp2 is the target")
        self.act("resize", flavorRef="2")


class WithLocalDisks(InCeph):
    has_ceph = False
    test_an_attachment = test_a_detachment = test_a_snapshot = test_a_stop_and_a_start = None


class LostAnswers(cloud.Cloud):
    def test_a_finished_resize_still_waits_for_its_confirmation(self):
        save = objects.Instance.save

        def without_an_answer(server, *arguments, **options):
            is_last = "vm_state" in server.obj_what_changed() and server.vm_state == "resized"
            save(server, *arguments, **options)
            if is_last:
                raise MessagingTimeout("no conductor")

        with mock.patch.object(objects.Instance, "save", without_an_answer):
            self.act("resize", flavorRef="2")
        self.run_for(300, 100)
        self.assertEqual(("resized", []), (self.record().vm_state, invariants.unsettled(self)))

    def test_the_event_of_the_step_may_fail_too(self):
        finish, reported = objects.InstanceActionEvent.pack_action_event_finish, []

        def without_an_answer(*arguments, exc_val, **options):
            if exc_val:
                reported.append(exc_val)
                raise MessagingTimeout("no conductor")
            return finish(*arguments, exc_val=exc_val, **options)

        with (
            mock.patch.object(objects.InstanceActionEvent, "pack_action_event_finish", without_an_answer),
            mock.patch("nova.network.neutron.API.migrate_instance_finish", side_effect=NeutronError(status_code=502)),
        ):
            self.act("resize", flavorRef="2")
        self.assertEqual(["NeutronClientException"], reported, "a message to a conductor can't carry an object")
        self.run_for(cloud.TICK)
        self.assertEqual([], invariants.unsettled(self))

    def test_a_stopped_server_stays_stopped_after_a_revert(self):
        self.act("os-stop")
        self.act("resize", flavorRef="2")
        with mock.patch("nova.network.neutron.API.migrate_instance_finish", side_effect=NeutronError(status_code=502)):
            self.act("revertResize")
        self.run_for(cloud.TICK)
        server = self.record()
        self.assertEqual(("cmp1", "stopped", []), (server.host, server.vm_state, invariants.unsettled(self)))
