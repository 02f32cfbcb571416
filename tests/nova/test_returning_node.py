"""Which servers a compute node starts after its boot."""

from unittest import mock

from nova.compute import power_state

from nova import context

from . import cloud


class Returning(cloud.Cloud):
    def is_resumed(self, state_after):
        """After QEMU was paused."""
        self.flags(resume_guests_state_on_host_boot=True)
        node = self.computes["cmp1"]
        domain = node.driver.instances[self.server["id"]]
        domain.state = power_state.PAUSED
        node.manager._sync_power_states(context.get_admin_context())
        self._wait_for_server_parameter(self.server, {"OS-EXT-STS:power_state": power_state.PAUSED})
        domain.state = state_after
        with mock.patch.object(node.driver, "resume_state_on_host_boot") as resumed:
            self.power_on("cmp1")
        return resumed.called

    def test_an_active_server_starts_even_if_it_was_paused(self):
        self.assertTrue(self.is_resumed(power_state.SHUTDOWN))

    def test_a_restart_of_nova_compute_leaves_a_paused_qemu_alone(self):
        self.assertFalse(self.is_resumed(power_state.PAUSED))
