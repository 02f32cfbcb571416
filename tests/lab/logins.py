"""Prints which passwords of a nova.conf the lab's cloud accepts; a program for a node of the lab."""

import configparser
import contextlib
import re
import sys

import amqp
from keystoneauth1 import exceptions, session
from keystoneauth1.identity import v3

conf = configparser.RawConfigParser(strict=False, default_section="")
conf.read(sys.argv[1])
own = conf["service_user"]
names = ("auth_url", "username", "password", "project_name", "user_domain_name", "project_domain_name")
with contextlib.suppress(exceptions.Unauthorized):
    session.Session(v3.Password(**{name: own[name] for name in names}), verify=own["cafile"]).get_token()
    print("identity")
for user, password, broker in re.findall(r"([\w-]+):([\w-]+)@([^,/]+)", conf["DEFAULT"]["transport_url"]):
    tls = {"ca_certs": own["cafile"]}
    with contextlib.suppress(amqp.AccessRefused), amqp.Connection(broker, user, password, ssl=tls):
        print("broker")
