"""After an evacuation, a server runs on one node, with its data. A deleted one runs on none."""

import json
from unittest import mock

from cinderclient.exceptions import ClientException
from nova.db.main import api as database
from nova.db.main import models

from nova import context
from quorate.node.evacuation import stages
from quorate.node.evacuation.survey import survey
from quorate.node.patches.safety import evacuation_target

from . import cloud, invariants


class Evacuations(cloud.Cloud):
    def evacuate(self, target):
        self.nova.act({"id": self.server}, "evacuate", host=target)
        self.machines.deliver()

    def delete_at(self, step):
        def before_step(_program, what):
            if what == step:
                self.machines.before_step = None
                self.written.clear()
                self.ask("DELETE", f"servers/{self.server}")

        self.machines.before_step = before_step

    def test_a_queued_start_makes_no_second_copy(self):
        self.act("os-stop")
        self.cut_power("cmp1")
        self.act("os-start")
        self.fence("cmp1")
        self.evacuate("cmp2")
        self.act("os-start")
        self.run_for(40)
        self.assertEqual((["cmp2"], []), (self.domains(), self.machines.queues["cmp1"]))

    def test_a_server_that_is_deleted_meanwhile_does_not_run_on(self):
        self.fence("cmp1")
        self.delete_at("define")
        self.evacuate("cmp2")
        self.run_for(40)
        self.assertEqual([], self.domains())

    def test_a_target_that_restarts_removes_a_deleted_server(self):
        self.fence("cmp1")
        self.delete_at("define")
        with mock.patch.object(evacuation_target, "_insist"):
            self.evacuate("cmp2")
        self.assertIn("cmp2", self.domains())
        self.kill("cmp2")
        self.run_for(10)
        self.assertNotIn("cmp2", self.domains())

    def test_a_row_number_may_be_used_again_after_a_restore(self):
        other = self.create()
        self.fence("cmp1")
        self.evacuate("cmp2")
        forget = database.pick_context_manager_writer(lambda each: each.session.query(models.Migration).delete())
        forget(context.get_admin_context())
        self.server = other
        self.evacuate("cmp2")
        self.assertEqual("cmp2", self.record().host)


class AfterAFailedResize(cloud.Cloud):
    """The server has had a hard reboot on cmp2. Its attachment lacks a connection, and cmp1 still has a domain."""

    def setUp(self):
        super().setUp()
        self.attach(self.cinder.new())
        self.nova.disable(self.nova.services()["cmp3"], "so that only two nodes are left")

        def before_step(_program, what):
            if what == "Cinder stores the connection":
                self.machines.before_step = None
                raise ClientException(413)

        self.machines.before_step = before_step
        self.act("resize", flavorRef="2")
        self.assertEqual("error", self.record().vm_state)
        self.act("reboot", type="HARD")
        self.assertEqual(("cmp2", ["cmp1", "cmp2"]), (self.record().host, self.domains()))

    def assert_returns_at_once(self):
        self.fence("cmp2")
        self.broken.add("cmp2")
        self.run_for(2 * cloud.TICK)
        self.assertEqual(("cmp1", []), (self.record().host, invariants.unsettled(self)))

    def test_the_first_evacuation_succeeds(self):
        self.assert_returns_at_once()

    def test_a_connection_that_an_earlier_release_has_emptied(self):
        (device,) = (each for each in self.record().get_bdms() if each.volume_id)
        device.connection_info = json.dumps({"serial": device.volume_id})
        device.save()
        self.assert_returns_at_once()

    def test_the_volume_is_connected_again_without_an_evacuation(self):
        self.run_for(400, 100)
        self.act("reboot", type="HARD")
        self.assertEqual(("active", ["in-use"]), (self.record().vm_state, [*self.cinder.states.values()]))


class WithALocalDisk(cloud.Cloud):
    has_ceph = False

    def test_it_stays_even_if_all_nodes_are_set_to_ceph(self):
        for name, each in self.hypervisors.items():
            each.has_ceph = True
            self.managers[name].update_available_resource(context.get_admin_context())
        self.hypervisors["cmp1"].has_ceph = False
        self.assertEqual({"cmp2", "cmp3"}, self.nova.with_trait(stages.SHARED_DISKS))
        found = survey({"racks": {}}, self.nova, self.pings, lambda _: "")
        self.assertEqual({self.server: "local disk"}, found["unprotected"])

        self.fence("cmp1")
        self.nova.act({"id": self.server}, "evacuate")
        self.machines.deliver()
        self.assertIn("lacks this server's disk", str(self.ask("GET", f"servers/{self.server}")))
        self.run_for(40)
        self.act("reboot", type="HARD")
        self.assertEqual((["cmp1"], "active"), (self.domains(), self.record().vm_state))
