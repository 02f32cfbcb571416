"""Runs on a compute node: prints what the accounts in its nova.conf may do with a server of another project."""

import configparser
import json
import re
import sys

import amqp
from keystoneauth1 import session
from keystoneauth1.identity import v3

conf = configparser.RawConfigParser(strict=False, default_section="")
conf.read("/etc/nova/nova.conf")
own = conf["service_user"]
names = ("auth_url", "username", "password", "project_name", "user_domain_name", "project_domain_name")
cloud = session.Session(v3.Password(**{name: own[name] for name in names}), verify=own["cafile"])


def ask(service, path, method="GET", body=None):
    where = {"service_type": service, "interface": "internal"}
    return cloud.request(path, method, json=body, endpoint_filter=where, raise_exc=False)


def binds(queue, exchange):
    """Removes a binding that doesn't exist. That needs the right to write the queue, and to read the exchange."""
    user, password, broker = re.match(r"rabbit://(.+?):(.+?)@([^,/]+)", conf["DEFAULT"]["transport_url"]).groups()
    with amqp.Connection(broker, user, password, ssl={"ca_certs": own["cafile"]}) as connection:
        try:
            connection.channel().queue_unbind(queue, exchange, "no such key")
        except amqp.AccessRefused:
            return False
    return True


server, volume = sys.argv[1:]
[port] = ask("network", f"/v2.0/ports?device_id={server}").json()["ports"]
same = {"port": {name: port[name] for name in ("device_id", "device_owner", "binding:host_id")}}
credential = {"application_credential": {"name": "test"}}
answers = {
    "bind a port": ask("network", f"/v2.0/ports/{port['id']}", "PUT", same),
    "read a subnet": ask("network", f"/v2.0/subnets/{port['fixed_ips'][0]['subnet_id']}"),
    "read a volume": ask("volumev3", f"/volumes/{volume}"),
    "list images": ask("image", "/v2/images"),
    "list users": ask("identity", "/users"),
    "add a credential": ask("identity", f"/users/{cloud.get_user_id()}/application_credentials", "POST", credential),
    "read a server": ask("compute", f"/servers/{server}"),
    "change a network": ask("network", f"/v2.0/networks/{port['network_id']}", "PUT", {"network": {"name": "first"}}),
    "administer Cinder": ask("volumev3", "/os-services"),
    "administer Glance": ask("image", "/v2/tasks"),
}
assert all(each.status_code in (200, 403, 404) for each in answers.values()), answers
places = (("compute", "nova"), ("conductor", "nova"), ("cinder-volume", "nova"), ("compute", "openstack"))
print(json.dumps([[name for name, each in answers.items() if each.ok], [each for each in places if binds(*each)]]))
