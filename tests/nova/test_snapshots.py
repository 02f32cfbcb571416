"""A snapshot may take longer than the time after which work counts as abandoned."""

from unittest import mock

import futurist

from . import cloud


class Snapshots(cloud.Cloud):
    def test_a_long_one_is_finished(self):
        hypervisor, tasks = self.hypervisors["cmp1"], []

        def slowly(*arguments, upload=hypervisor.snapshot):
            self.run_for(200, tick=200)
            tasks.append(self.record().task_state)
            upload(*arguments)

        with mock.patch.object(hypervisor, "snapshot", slowly), futurist.GreenThreadPoolExecutor() as threads:
            self.managers["cmp1"]._long_task_executor = threads
            self.act("createImage", name="copy")
        self.assertEqual(["image_snapshot"], tasks)
        self.assertEqual(["active"], [each["status"] for each in self.glance.images.values() if each["name"] == "copy"])
