"""Lets Heat create a network, and delete it; a program for the lab's network. It prints JSON."""

import json

import openstack

NAME, LIMIT = "stacked", 400
TEMPLATE = {
    "heat_template_version": "2018-08-31",
    "resources": {"network": {"type": "OS::Neutron::Net", "properties": {"name": NAME}}},
}

if __name__ == "__main__":
    cloud = openstack.connect()
    heat = cloud.orchestration
    stack = heat.create_stack(name=NAME, template=TEMPLATE)
    status = heat.wait_for_status(stack, "CREATE_COMPLETE", ["CREATE_FAILED"], wait=LIMIT).status
    networks = [len(list(cloud.network.networks(name=NAME)))]
    heat.delete_stack(stack)
    heat.wait_for_delete(stack, wait=LIMIT)
    networks.append(len(list(cloud.network.networks(name=NAME))))
    print(json.dumps({"status": status, "networks": networks}))
