"""A model of Nova's driver for libvirt, with its order of effects. Disks are files that list a guest's writes."""

import shutil
from dataclasses import dataclass, field
from types import SimpleNamespace

from nova.compute.power_state import PAUSED, RUNNING, SHUTDOWN
from nova.virt import driver, fake

from nova import exception


@dataclass
class Domain:
    uuid: str
    state: int
    disk: object
    volumes: set = field(default_factory=set)
    source: object = None
    """The hypervisor from which it is being migrated."""

    def get_all_disks(self):
        return [SimpleNamespace(serial=each) for each in self.volumes]

    def get_xml_desc(self):
        kind = "network" if self.disk.parent.name == "ceph" else "file"
        return f"<domain><name>instance-00000001</name><devices><disk device='disk' type='{kind}'/></devices></domain>"


class Disk:
    """As Nova's image backends. Only those in Ceph have snapshots."""

    def __init__(self, path):
        self.path, self.snapshot = path, path.with_suffix(".snapshot") if path.parent.name == "ceph" else None
        self.exists = path.exists

    def create_snap(self):
        if self.snapshot:
            assert not self.snapshot.exists(), "Ceph refuses a second snapshot of this name"
            shutil.copy(self.path, self.snapshot)

    def rollback_to_snap(self, name):
        if self.snapshot and not self.snapshot.exists():
            raise exception.SnapshotNotFound(snapshot_id=name)
        if self.snapshot:
            shutil.copy(self.snapshot, self.path)

    def remove_snap(self, _name, ignore_errors=False):
        if self.snapshot:
            self.snapshot.unlink(missing_ok=True)


class Hypervisor(fake.MediumFakeDriver):
    """It outlasts nova-compute."""

    is_failing = False
    """Whether a live migration to it fails so that the server gets the state ERROR."""

    def __init__(self, name, cloud):
        super().__init__(None)
        self.name, self.cloud, self.step = name, cloud, cloud.machines.step
        self.folder, self.has_ceph, self.has_apparmor, self.has_power = cloud.root / name, True, False, True
        self.image_backend = SimpleNamespace(
            by_name=lambda instance, _: Disk(self._disk(instance)),
            backend=lambda: SimpleNamespace(is_shared_block_storage=lambda: self.has_ceph),
        )

    def init_host(self, host):
        self._nodes = [host]
        self._host = SimpleNamespace(
            get_guest=self._domain,
            list_guests=lambda only_running: self.instances.values(),
            get_connection=lambda: SimpleNamespace(getSecurityModel=lambda: ["apparmor" * self.has_apparmor, "0"]),
        )

    def cut_power(self):
        self.has_power = False
        for other in self.cloud.hypervisors.values():
            for each in [*other.instances.values()]:
                if each.source and self in (other, each.source):
                    del other.instances[each.uuid]
        for each in self.instances.values():
            each.state = SHUTDOWN

    def finish_incoming(self):
        """libvirt needs no nova-compute for that."""
        for each in self.instances.values():
            if each.source:
                left = each.source.instances.pop(each.uuid)
                if left.disk != each.disk:
                    shutil.copy(left.disk, each.disk)
                each.state, each.source = left.state, None

    def list_instances(self):
        return [f"instance-{each}" for each in self.instances]

    def instance_exists(self, instance):
        return instance.uuid in self.instances

    def get_volume_connector(self, instance):
        return {"host": self.name}

    def spawn(self, context, instance, *_, block_device_info=None, power_on=True, **__):
        self.step("spawn")
        (self.folder / instance.uuid).mkdir(parents=True, exist_ok=True)
        self._disk(instance).touch()  # from the image, if it is missing
        self._define(instance, block_device_info, power_on)

    def destroy(self, context, instance, network_info, block_device_info=None, destroy_disks=True, **_):
        self.step("destroy")
        self._volumes(block_device_info)
        self.instances.pop(instance.uuid, None)
        self.cleanup(context, instance, network_info, destroy_disks=destroy_disks)

    def cleanup(self, context, instance, network_info, block_device_info=None, destroy_disks=True, **_):
        if destroy_disks:
            self._disk(instance).unlink(missing_ok=True)
        if destroy_disks or (self.has_ceph and not (self.folder / instance.uuid / "disk").exists()):
            shutil.rmtree(self.folder / instance.uuid, ignore_errors=True)

    def check_instance_shared_storage_local(self, context, instance):
        if not self.has_ceph:
            raise NotImplementedError

    def power_off(self, instance, timeout=0, retry_interval=0):
        self.step("power_off")
        self._domain(instance).state = SHUTDOWN

    def power_on(self, context, instance, network_info, block_device_info=None, *_, **__):
        self.step("power_on")
        self.instances.pop(instance.uuid, None)
        (self.folder / instance.uuid).mkdir(parents=True, exist_ok=True)
        self._define(instance, block_device_info, True)

    def reboot(self, context, instance, network_info, reboot_type, block_device_info=None, **_):
        self.power_on(context, instance, network_info, block_device_info)

    def resume_state_on_host_boot(self, context, instance, network_info, share_info, block_device_info=None):
        if instance.uuid not in self.instances or self._domain(instance).state == SHUTDOWN:
            self.power_on(context, instance, network_info, block_device_info)

    def snapshot(self, context, instance, image_id, update_task_state):
        update_task_state(task_state="image_pending_upload")
        update_task_state(task_state="image_uploading", expected_state="image_pending_upload")
        self.step("upload")
        self.cloud.glance.images[image_id]["status"] = "active"

    def attach_volume(self, context, connection_info, instance, *_, **__):
        self.step("attach_volume")
        self._domain(instance).volumes.add(connection_info["serial"])

    def detach_volume(self, context, connection_info, instance, *_, **__):
        self.step("detach_volume")
        self._domain(instance).volumes.discard(connection_info["serial"])

    def migrate_disk_and_power_off(self, context, instance, dest, *_):
        target, own = self.cloud.hypervisors[dest], self.folder / instance.uuid
        if not target.has_power:
            raise exception.InstanceFaultRollback(exception.ResizeError(reason="no SSH"))
        (target.folder / instance.uuid).mkdir(parents=True, exist_ok=True)
        self.power_off(instance)
        self.step("rename")
        shutil.rmtree(f"{own}_resize", ignore_errors=True)
        renamed = own.rename(f"{own}_resize")
        self.step("copy")
        shutil.copytree(renamed, target.folder / instance.uuid, dirs_exist_ok=True)
        return "[]"

    def get_host_ip_addr(self):
        return self.name

    def finish_migration(self, context, migration, instance, _1, _2, _3, _4, _5, block_device_info, power_on):
        self.step("snapshot")
        Disk(self._disk(instance)).create_snap()
        self._define(instance, block_device_info, power_on)

    def confirm_migration(self, context, migration, instance, network_info):
        self.step("confirm_migration")
        shutil.rmtree(self.folder / f"{instance.uuid}_resize", ignore_errors=True)
        Disk(self._disk(instance)).remove_snap("")
        self.instances.pop(instance.uuid, None)

    def finish_revert_migration(self, context, instance, network_info, migration, block_device_info, power_on):
        self.step("rename")
        if (renamed := self.folder / f"{instance.uuid}_resize").exists():
            shutil.rmtree(self.folder / instance.uuid, ignore_errors=True)
            renamed.rename(self.folder / instance.uuid)
        (disk := Disk(self._disk(instance))).rollback_to_snap("")
        disk.remove_snap("")
        self._define(instance, block_device_info, power_on)

    def check_can_live_migrate_destination(self, *arguments, **options):
        data = super().check_can_live_migrate_destination(*arguments, **options)
        data.is_shared_block_storage, data.is_shared_instance_path = self.has_ceph, False
        return data

    def pre_live_migration(self, context, instance, block_device_info, network_info, disk_info, migrate_data):
        self.step("pre_live_migration")
        (self.folder / instance.uuid).mkdir(parents=True)  # Nova refuses an existing one
        return migrate_data

    def live_migration(self, context, instance, dest, post, recover, block_migration=False, migrate_data=None):
        target, own = self.cloud.hypervisors[dest], self._domain(instance)
        self.step("begin the migration")
        if target.is_failing or own.state == SHUTDOWN:
            raise OSError("an error of libvirt")
        if target.has_power and target.has_apparmor >= self.has_apparmor:
            target.instances[own.uuid] = Domain(own.uuid, PAUSED, target._disk(instance), {*own.volumes}, self)
        self.step("hand over")
        if own.uuid in target.instances:
            target.finish_incoming()
            post(context, instance, dest, block_migration, migrate_data)
        else:
            recover(context, instance, dest, migrate_data)

    def rollback_live_migration_at_destination(self, context, instance, network_info, _, destroy_disks, **__):
        self.destroy(context, instance, network_info, destroy_disks=destroy_disks)

    def post_live_migration_at_destination(self, *_):
        self.step("announce")

    def _domain(self, instance):
        if instance.uuid not in self.instances:
            raise exception.InstanceNotFound(instance_id=instance.uuid)
        return self.instances[instance.uuid]

    def _disk(self, instance):
        return self.cloud.root / "ceph" / instance.uuid if self.has_ceph else self.folder / instance.uuid / "disk"

    def _volumes(self, devices):
        connections = [each["connection_info"] for each in driver.block_device_info_get_mapping(devices)]
        if not all(each.get("driver_volume_type") for each in connections):
            raise exception.VolumeDriverNotFound(driver_type=None)
        return {each["serial"] for each in connections}

    def _define(self, instance, devices, is_on):
        self.step("define")
        if not self._disk(instance).exists():
            raise exception.DiskNotFound(location=str(self._disk(instance)))
        if instance.uuid in self.instances and self._domain(instance).state == RUNNING:
            raise exception.InstanceExists(name=instance.uuid)
        state = RUNNING if is_on else SHUTDOWN
        self.instances[instance.uuid] = Domain(instance.uuid, state, self._disk(instance), self._volumes(devices))
        self.cloud.look_at_domains()
