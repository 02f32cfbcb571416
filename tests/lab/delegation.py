"""Prints Keystone's statuses for requests about a credential: with an application credential, and with a password."""

import uuid

import openstack
from keystoneauth1.identity.v3 import ApplicationCredential
from keystoneauth1.session import Session

cloud = openstack.connect()
identity, user, url = cloud.identity, cloud.current_user_id, cloud.endpoint_for("identity").rstrip("/")
stored = identity.create_credential(user_id=user, project_id=cloud.current_project_id, type="cert", blob="a")
made = identity.create_application_credential(user, uuid.uuid4().hex, unrestricted=True)
try:
    login = ApplicationCredential(url, application_credential_id=made.id, application_credential_secret=made.secret)
    delegated, path = Session(login, verify=cloud.session.verify), f"/credentials/{stored.id}"
    for each in (f"/users/{user}", path, f"/users/{user}/credentials/OS-EC2"):
        print(delegated.get(url + each, raise_exc=False).status_code)
    for field in ("blob", "type"):
        print(identity.patch(path, json={"credential": {field: "b"}}).status_code)
finally:
    identity.delete_application_credential(user, made)
    identity.delete_credential(stored)
