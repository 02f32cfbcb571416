"""When Nova's own driver for libvirt removes the folder of a server in Ceph."""

from unittest import mock

from nova.virt.libvirt.driver import LibvirtDriver

from quorate.node.interrupted import copies
from quorate.node.patches.safety import server_folders
from quorate.node.patches.targets import install

from . import cloud

install(server_folders)


class Folders(cloud.Cloud):
    def is_removed(self, file, **options):
        self.flags(ensure_libvirt_rbd_instance_dir_cleanup=True, group="workarounds")
        self.flags(images_type="rbd", group="libvirt")
        (folder := copies.folders(server := self.record())[0]).mkdir(parents=True, exist_ok=True)
        (folder / file).touch()
        driver = mock.Mock(_get_vpmems=lambda _: [])
        driver._cleanup = lambda *arguments, **more: LibvirtDriver._cleanup(driver, *arguments, **more)
        LibvirtDriver.cleanup(driver, None, server, [], destroy_disks=False, **options)
        return driver.delete_instance_files.called

    def test_only_for_a_server_that_has_left_and_has_no_disk_there(self):
        self.assertFalse(self.is_removed("console.log", destroy_secrets=False), "as in a hard reboot")
        self.assertTrue(self.is_removed("console.log"))
        self.assertFalse(self.is_removed("disk"))
