"""Makes a volume from an image, and restores its backup to a new one; a program for the lab's network.

It prints the ID of the restored volume, which begins with the text in its argument.
"""

import sys

import openstack

if __name__ == "__main__":
    cloud = openstack.connect()
    cinder = cloud.block_storage
    data = sys.argv[1].encode().ljust(1 << 20, b"\0")
    image = cloud.image.create_image(
        "backup", data=data, disk_format="raw", container_format="bare", allow_duplicates=True
    )
    volume = cinder.wait_for_status(
        cinder.create_volume(name="backup", size=1, image_id=image.id), interval=5, wait=600
    )
    backup = cinder.wait_for_status(cinder.create_backup(volume_id=volume.id), interval=5, wait=900)
    cinder.delete_volume(volume)
    cinder.wait_for_delete(volume, interval=5, wait=600)
    restored = cinder.create_volume(name="restored", size=1, backup_id=backup.id)
    cinder.wait_for_status(restored, failures=["error", "error_restoring"], interval=5, wait=900)
    print(restored.id)
