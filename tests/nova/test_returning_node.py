"""Which servers a compute node starts after its boot, and what it makes of a restored database."""

import signal
from unittest import mock

from nova.compute.power_state import PAUSED, RUNNING

from nova import context, objects

from . import cloud, commands, invariants


class Returning(cloud.Cloud):
    def state(self):
        return self.hypervisors["cmp1"].instances[self.server].state

    def test_a_paused_qemu_stays_so_until_its_node_boots(self):
        self.hypervisors["cmp1"].instances[self.server].state = PAUSED
        self.managers["cmp1"]._query_driver_power_state_and_sync(context.get_admin_context(), self.record())
        self.kill("cmp1")
        self.run_for(10)
        self.assertEqual((PAUSED, PAUSED), (self.state(), self.record().power_state))
        self.cut_power("cmp1")
        self.power_on("cmp1")
        self.run_for(10)
        self.assertEqual(RUNNING, self.state())

    def test_a_volume_stays_after_a_restore_from_before_a_migration(self):
        self.attach(volume := self.cinder.new())
        backup = commands.back_up()
        self.act("os-migrateLive", host="cmp2", block_migration="auto")
        commands.restore(self, backup)
        self.act("reboot", type="HARD")
        self.assertEqual({volume}, self.hypervisors["cmp2"].instances[self.server].volumes)
        self.assertEqual([], invariants.unsettled(self))

    def test_a_restored_task_is_not_executed(self):
        self.machines.delayed.add("cmp1")
        self.act("reboot", type="HARD")
        backup = commands.back_up()
        self.machines.delayed.clear()
        self.machines.deliver()
        domain = self.hypervisors["cmp1"].instances[self.server]
        commands.restore(self, backup)
        self.run_for(200, tick=200)
        self.assertIs(domain, self.hypervisors["cmp1"].instances[self.server])
        self.assertEqual([], invariants.unsettled(self))

    def test_nova_compute_reports_only_to_the_record_that_it_knows(self):
        admin, tracker = context.get_admin_context(), self.managers["cmp1"].rt
        (stored,) = objects.ComputeNodeList.get_all_by_host(admin, "cmp1")
        (renumbered := stored.obj_clone()).obj_reset_changes()
        renumbered._obj_id += 10
        with mock.patch("os.kill") as ended:
            tracker.clean_compute_node_cache([stored])
            self.assertRaises(LookupError, tracker.clean_compute_node_cache, [])
            ended.assert_not_called()
            self.assertRaises(LookupError, tracker.clean_compute_node_cache, [renumbered])
        self.assertEqual(signal.SIGTERM, ended.call_args.args[1])

    def test_the_target_of_an_undone_migration_does_not_take_the_port(self):
        def before_step(_program, what):
            if what == "message post_live_migration_at_destination":
                self.cut_power("cmp2")
                self.broken.add("cmp2")

        self.machines.before_step = before_step
        self.act("os-migrateLive", host="cmp2", block_migration="auto")
        self.run_for(40)
        self.assertEqual((RUNNING, []), (self.state(), invariants.unsettled(self)))
        self.power_on("cmp2")
        self.run_for(30)
        self.assertEqual((["cmp1"], []), (self.domains(), invariants.unsettled(self)))
