"""Optional features of OpenStack, as a member of a new project; a program for the lab's network.

python -m tests.lab.features FEATURE...
"""

import base64
import contextlib
import struct
import sys
import time
import uuid

import openstack

CLUSTER = 1 << 16
CONTENT = bytes(range(256)) * (CLUSTER // 256)


def until(condition):
    deadline = time.monotonic() + 300
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.5)


def qcow2(size=CLUSTER):
    """A disk that begins with CONTENT: header, two tables for references, two for addresses, and the data."""
    tables, used = -(-size // (512 << 20)), 1 << 63
    header = struct.pack(">4sIQIIQIIQQI", b"QFI\xfb", 2, 0, 0, 16, size, 0, tables, 3 * CLUSTER, CLUSTER, 1)
    counts, first, second = (struct.pack(">Q", each) for each in (2 * CLUSTER, used | 4 * CLUSTER, used | 5 * CLUSTER))
    return b"".join(each.ljust(CLUSTER, b"\0") for each in (header, counts, b"\0\1" * 6, first, second, CONTENT))


class Member:
    def __init__(self, later):
        self.admin, self.later, self.name = openstack.connect(), later, f"features-{uuid.uuid4()}"
        identity, password = self.admin.identity, str(uuid.uuid4())
        self.project = self.create(identity, "project", name=self.name)
        self.user = self.create(identity, "user", name=self.name, password=password)
        identity.assign_project_role_to_user(self.project, self.user, identity.find_role("member"))
        self.cloud = openstack.connect(auth={"username": self.name, "password": password, "project_name": self.name})
        assert self.cloud.current_user_id == self.user.id
        later(self._delete_default_group)

    def _delete_default_group(self):
        for each in self.admin.network.security_groups(project_id=self.project.id):
            self.admin.network.delete_security_group(each)

    def create(self, service, kind, **options):
        made = getattr(service, f"create_{kind}")(**options)
        self.later(getattr(service, f"delete_{kind}"), made)
        return made

    def subnet(self):
        network = self.create(self.cloud.network, "network")
        return self.cloud.network.create_subnet(network_id=network.id, cidr="192.168.77.0/24", ip_version=4)

    def staged(self, data, disk_format="qcow2", **properties):
        wanted = {"name": self.name, "disk_format": disk_format, "container_format": "bare", **properties}
        image = self.cloud.image.post("/images", json=wanted, raise_exc=True).json()["id"]
        self.later(self.cloud.image.delete_image, image)
        binary = {"Content-Type": "application/octet-stream"}
        self.cloud.image.put(f"/images/{image}/stage", data=data, headers=binary, raise_exc=True)
        return image

    def imported(self, image):
        def read():
            return self.cloud.image.get(f"/images/{image}", raise_exc=True).json()

        self.cloud.image.post(f"/images/{image}/import", json={"method": {"name": "glance-direct"}}, raise_exc=True)
        until(lambda: read()["status"] in ("active", "queued"))
        return read()

    def access_rules(self):
        paths = {
            "compute": ("/flavors", "/servers"),
            "network": ("/networks", "/routers"),
            "image": ("/images", "/info/import"),
            "block-storage": ("/volumes", "/snapshots"),
        }
        rules = [{"service": kind, "method": "GET", "path": f"/**{path}"} for kind, (path, _) in paths.items()]
        made = self.cloud.identity.create_application_credential(self.user, self.name, access_rules=rules)
        limited = openstack.connection.Connection(
            auth_type="v3applicationcredential",
            auth_url=self.cloud.auth["auth_url"],
            application_credential_id=made.id,
            application_credential_secret=made.secret,
            cacert=self.cloud.config.config["cacert"],
        )
        for kind, both in paths.items():
            statuses = [getattr(limited, kind.replace("-", "_")).get(path).status_code for path in both]
            assert statuses == [200, 401], (kind, statuses)

    def conversion(self):
        assert self.cloud.image.get_import_info().import_methods["value"] == ["glance-direct"]
        image = self.imported(self.staged(qcow2()))
        assert (image["status"], image["disk_format"]) == ("active", "raw"), image
        assert self.cloud.image.download_image(image["id"]).content == CONTENT

    def bad_images(self):
        for data in (CONTENT, qcow2(4 << 40)):
            image = self.imported(self.staged(data))
            assert (image["status"], image["os_glance_failed_import"]) == ("queued", "main"), image
        self.cloud.image.delete_image(self.staged(qcow2()))

    def networks(self):
        """Waits for a line before it deletes them."""
        own, subnet = self.cloud.network, self.subnet()
        policy = self.create(self.admin.network, "qos_policy", name=self.name, project_id=self.project.id)
        self.admin.network.create_qos_bandwidth_limit_rule(policy, max_kbps=7777)
        parent = self.create(own, "port", network_id=subnet.network_id, qos_policy_id=policy.id)
        child = self.create(own, "port", network_id=subnet.network_id)
        tagged = {"port_id": child.id, "segmentation_type": "vlan", "segmentation_id": 77}
        self.create(own, "trunk", port_id=parent.id, sub_ports=[tagged])
        public = self.admin.network.find_router("first").external_gateway_info["network_id"]
        router = self.create(own, "router", external_gateway_info={"network_id": public})
        own.add_interface_to_router(router, subnet.id)
        self.later(own.remove_interface_from_router, router, subnet.id)
        outer, inner = self.create(own, "ip", floating_network_id=public), parent.fixed_ips[0]["ip_address"]
        ports = {"internal_port": 22, "external_port": 2222, "protocol": "tcp"}
        ports |= {"internal_port_id": parent.id, "internal_ip_address": inner}
        rule = own.create_floating_ip_port_forwarding(outer, **ports)
        self.later(own.delete_floating_ip_port_forwarding, outer, rule)
        print(parent.id, child.id, outer.floating_ip_address, inner, flush=True)
        sys.stdin.readline()

    def q35(self):
        """Waits for a line while its server, which has a TPM and a root volume, has three more volumes."""
        compute, storage = self.cloud.compute, self.cloud.block_storage
        image = self.imported(self.staged(qcow2(), hw_machine_type="q35", hw_tpm_version="2.0"))["id"]
        root, *others = (
            storage.wait_for_status(self.create(storage, "volume", size=1, image_id=each))
            for each in (image, None, None, None)
        )
        server = compute.create_server(
            name=self.name,
            flavor_id=compute.find_flavor("first").id,
            networks=[{"uuid": self.subnet().network_id}],
            user_data=base64.b64encode(CONTENT[:256]).decode(),
            block_device_mapping=[
                {"uuid": root.id, "source_type": "volume", "destination_type": "volume", "boot_index": 0}
            ],
        )
        self.later(compute.wait_for_delete, server)
        self.later(compute.delete_server, server)
        compute.wait_for_server(server, wait=300)
        for each in others:
            compute.create_volume_attachment(server, each)
            storage.wait_for_status(each, "in-use", wait=120)
        (port,) = self.admin.network.ports(device_id=server.id)
        print(server.id, port.binding_host_id, port.network_id, port.fixed_ips[0]["ip_address"], flush=True)
        sys.stdin.readline()


if __name__ == "__main__":
    with contextlib.ExitStack() as stack:
        member = Member(stack.callback)
        for feature in sys.argv[1:]:
            getattr(member, feature)()
