"""Puts a load balancer in front of the first server; a program for the lab's network. It prints its ID and address.

With `delete` after its name, it removes it again. It has only the role `member`.
"""

import sys

import openstack

PORT = 8080


def as_member(admin):
    user = admin.identity.find_user("balancing") or admin.identity.create_user(name="balancing", password="of-a-test")
    admin.identity.assign_project_role_to_user(admin.current_project_id, user, admin.identity.find_role("member"))
    return admin.connect_as(username="balancing", password="of-a-test")


def create(cloud, name):
    octavia, (fixed,) = cloud.load_balancer, cloud.network.find_port("first").fixed_ips
    balancer = octavia.create_load_balancer(name=name, vip_subnet_id=fixed["subnet_id"])

    def settled():
        octavia.wait_for_load_balancer(balancer.id, interval=1, wait=120)
        return octavia

    listener = settled().create_listener(load_balancer_id=balancer.id, protocol="TCP", protocol_port=PORT)
    pool = settled().create_pool(listener_id=listener.id, protocol="TCP", lb_algorithm="SOURCE_IP_PORT")
    settled().create_member(pool, address=fixed["ip_address"], subnet_id=fixed["subnet_id"], protocol_port=80)
    settled().create_health_monitor(pool_id=pool.id, type="TCP", delay=2, timeout=2, max_retries=1)
    settled()
    outside = cloud.network.find_network("internet")
    address = cloud.network.create_ip(floating_network_id=outside.id, port_id=balancer.vip_port_id)
    print(balancer.id, f"{address.floating_ip_address}:{PORT}")


def delete(cloud, name):
    balancer = cloud.load_balancer.find_load_balancer(name)
    for address in cloud.network.ips(port_id=balancer.vip_port_id):
        cloud.network.delete_ip(address)
    cloud.load_balancer.delete_load_balancer(balancer, cascade=True)
    cloud.load_balancer.wait_for_delete(balancer)


if __name__ == "__main__":
    (delete if sys.argv[2:] else create)(as_member(openstack.connect()), sys.argv[1])
