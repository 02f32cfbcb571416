"""After an evacuation, a server runs on one node. A deleted one runs on none."""

from unittest import mock

from nova.db.main import api as database
from nova.db.main import models

from nova import context
from quorate.node.evacuation import stages
from quorate.node.patches import evacuation_target, stale_calls

from . import cloud


class Evacuations(cloud.Cloud):
    def evacuate(self, target):
        """Returns when the target has concluded it."""
        ended = []
        with mock.patch.object(evacuation_target, "_insist", side_effect=lambda work: ended.append(work())):
            self.nova.act(self.server, "evacuate", host=target)
            self.await_that(lambda: ended)

    def test_a_queued_start_makes_no_second_copy(self):
        self._stop_server(self.server)
        self.cut_power("cmp1")
        self.api.post_server_action(self.server["id"], {"os-start": None})
        self.nova.set_stage(self.nova.services()["cmp1"], stages.FENCED)
        self.evacuate("cmp2")
        driver = self.computes["cmp1"].driver
        with (
            mock.patch.object(stale_calls, "why_stale", wraps=stale_calls.why_stale) as checked,
            mock.patch.object(driver, "power_on") as started,
        ):
            self.power_on("cmp1")
            self.await_that(lambda: checked.called or started.called)
            self.computes["cmp1"].stop()  # waits for the end of the call
        started.assert_not_called()
        self.assertEqual(["cmp2"], self.domains())

    def test_a_server_that_is_deleted_meanwhile_does_not_run_on(self):
        self.fence("cmp1")
        driver = self.computes["cmp2"].driver
        spawn = driver.spawn

        def delete_and_spawn(*arguments, **options):
            self._delete_server(self.server)
            spawn(*arguments, **options)

        with mock.patch.object(driver, "spawn", delete_and_spawn):
            self.evacuate("cmp2")
        self.power_on("cmp1")
        self.assertEqual([], self.domains())

    def test_a_target_that_restarts_removes_a_deleted_server(self):
        self.fence("cmp1")
        driver = self.computes["cmp2"].driver
        spawn, ended = driver.spawn, []

        def spawn_and_delete(*arguments, **options):
            spawn(*arguments, **options)
            self._delete_server(self.server)

        with (
            mock.patch.object(driver, "spawn", spawn_and_delete),
            mock.patch.object(evacuation_target, "_insist", ended.append),
        ):
            self.nova.act(self.server, "evacuate", host="cmp2")
            self.await_that(lambda: ended)
        self.power_on("cmp2")
        self.assertNotIn("cmp2", self.domains())

    def test_a_row_number_may_be_used_again_after_a_restore(self):
        other = self._create_server(host="cmp1", networks="none")
        self.fence("cmp1")
        self.evacuate("cmp2")
        forget = database.pick_context_manager_writer(lambda each: each.session.query(models.Migration).delete())
        forget(context.get_admin_context())
        self.server = other
        self.evacuate("cmp2")
        self.assertEqual("cmp2", self.host())
