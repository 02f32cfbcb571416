"""Policy rules that let nova-compute work without the role `admin`, and keep services from administering Identity.

nova-compute uses its own account for port bindings, and for all work without a user's request: at its start, in
periodic tasks, and in `quorate.node.interrupted`. The role `service` covers Placement and most of the ports.

oslo.policy can replace a rule, but not extend it. So Quorate's file comes last, and repeats the site's own rule, or
the release's default. A lab test compares these defaults with the installed ones.
"""

import json
import posixpath
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any

from ruamel.yaml import YAML
from ruamel.yaml.error import YAMLError

from quorate.cluster.model import Api
from quorate.cluster.releases import EPOXY, GAZPACHO, Release
from quorate.services.blocks.own_settings import Default
from quorate.services.openstack.programs import Service
from quorate.services.parts import File

USER, ROLE = "nova-compute", "quorate-hypervisor"
HYPERVISOR = f"role:{ROLE}"
ON_COMPUTE_NODES = "(user_domain_id:default and ({}))".format(
    " or ".join(f"token.user.name:{name}" for name in (USER, "nova", "neutron", "cinder"))
)
"""Nova passes the token of each request on to nova-compute: also those of evacuations, and of other services."""
FOR_CONTEXT = "'False':%(is_admin)s and not 'True':%(protected)s and not 'False':%(protected)s"
"""Glance's other rules refer to `context_is_admin`. This is true only if the target is the request's context."""


@dataclass(frozen=True)
class Rule:
    """A change of one rule."""

    default: str
    legacy: str = ""
    """What OpenStack also permits without `enforce_new_defaults`."""
    change: str = f"or {HYPERVISOR}"


_OWNER, _READER = "rule:admin_or_owner", "role:reader and project_id:%(project_id)s"
_BARRED, _HOLDER = f"and not {ON_COMPUTE_NODES}", "user_id:%(target.credential.user_id)s"
_VOLUME_ADMIN = "is_admin:True or (role:admin and is_admin_project:True)"
_IMAGE = "rule:context_is_admin or (role:{} and {})".format
_OWN = "project_id:%(project_id)s"
_VISIBLE = f"({_OWN} or project_id:%(member_id)s or " + "{})".format(
    " or ".join(f"'{each}':%(visibility)s" for each in ("community", "public", "shared"))
)

RULES = {
    "keystone": {
        "admin_required": Rule("role:admin or is_admin:1", change=_BARRED),
        # These would pass a token's roles on, or outlast a change of the password.
        "identity:create_trust": Rule("user_id:%(target.trust.trustor_user_id)s", change=_BARRED),
        "identity:create_application_credential": Rule("user_id:%(user_id)s", change=_BARRED),
        "identity:create_credential": Rule(f"rule:admin_required or {_HOLDER}", change=_BARRED),
        "identity:ec2_create_credential": Rule(f"rule:admin_required or (role:member and {_HOLDER})", _OWNER, _BARRED),
    },
    "neutron": {
        "update_port:device_id": Rule("rule:default"),
        "get_port:resource_request": Rule("rule:admin_only"),
        "get_network:segments": Rule("rule:admin_only"),
        "get_network:provider:network_type": Rule("rule:admin_only"),
        "get_network:provider:physical_network": Rule("rule:admin_only"),
        "get_subnet": Rule(
            f"{_READER} or rule:shared or rule:external_network or rule:admin_only or "
            "(role:reader and rule:network_owner)",
            _OWNER,
        ),
        "get_floatingip": Rule(f"rule:admin_only or ({_READER})", _OWNER),
        "get_security_group": Rule(
            f"rule:admin_only or ({_READER}) or rule:shared_security_group", "rule:regular_user"
        ),
    },
    # Cinder and Glance find the records of other projects only with `is_admin`. Here it permits nothing else.
    "cinder": {
        "context_is_admin": Rule("role:admin"),
        "admin_api": Rule(_VOLUME_ADMIN, change=f"and (role:admin or not {HYPERVISOR})"),
        "admin_or_owner": Rule(f"{_VOLUME_ADMIN} or {_OWN}", change=f"and (role:admin or not {HYPERVISOR})"),
        **dict.fromkeys(
            ("volume:get", "volume:get_all", "volume_extension:volume_encryption_metadata"),
            Rule("rule:xena_system_admin_or_project_reader", _OWNER),
        ),
        "volume:attachment_create": Rule("rule:xena_system_admin_or_project_member", "@"),
        **dict.fromkeys(
            (
                *(f"volume:attachment_{each}" for each in ("update", "complete", "delete")),
                "volume:multiattach_bootable_volume",
                "volume:delete",  # with its server, if that deletion was interrupted or deferred
                *(
                    f"volume_extension:volume_actions:{each}"
                    for each in ("roll_detaching", "initialize_connection", "terminate_connection", "detach")
                ),
            ),
            Rule("rule:xena_system_admin_or_project_member", _OWNER),
        ),
    },
    "glance": {
        "context_is_admin": Rule("role:admin", change=f"or ({HYPERVISOR} and {FOR_CONTEXT})"),
        "get_image": Rule(_IMAGE("reader", _VISIBLE), "rule:default"),
        "get_images": Rule(_IMAGE("reader", _OWN), "rule:default"),
        "get_image_location": Rule(_IMAGE("reader", _OWN), "rule:default"),
        "download_image": Rule(_IMAGE("member", _VISIBLE), "rule:default"),
        "delete_image": Rule(  # that of an interrupted snapshot
            _IMAGE("member", _OWN),
            "rule:default",
            f"or ({HYPERVISOR} and ('queued':%(status)s or 'saving':%(status)s))",
        ),
    },
}
"""By project and name."""
_SUBNET = RULES["neutron"]["get_subnet"]
OF_RELEASE = {
    EPOXY: RULES,
    GAZPACHO: {
        **RULES,
        "neutron": {
            **RULES["neutron"],
            "update_port:device_id": Rule(
                f"rule:admin_only or (role:member and {_OWN}) or rule:service_api", "rule:regular_user"
            ),
            "get_subnet": replace(_SUBNET, default=f"{_SUBNET.default} or rule:service_api"),
        },
        # With the role `service`, a compute node could swap the volumes of any server.
        "nova": {"service_api": Rule("role:service", "is_admin:True", f"and not {HYPERVISOR}")},
    },
}


def added(service: Service, declared: Api, release: Release) -> Service:
    """The service with its rules, in a separate folder that it reads after `policy.d`."""
    if service.project not in OF_RELEASE[release]:
        return service
    options = declared.settings.get(posixpath.basename(service.config), {}).get("oslo_policy", {})
    is_new = str(options.get("enforce_new_defaults", service.project != "cinder")).lower() in ("true", "yes", "on", "1")
    own, rules = dict(_of_site(service.project, declared, options)), {}
    for name, rule in OF_RELEASE[release][service.project].items():
        default = rule.default if is_new or not rule.legacy else f"{rule.default} or {rule.legacy}"
        rules[name] = f"({own.get(name, default).strip() or '@'}) {rule.change}"
    folder, text = f"/etc/{service.project}/quorate.d", "".join(f'"{k}": {json.dumps(v)}\n' for k, v in rules.items())
    section = {**service.settings.get("oslo_policy", {}), "policy_dirs": Default(f"policy.d\npolicy_dirs = {folder}")}
    file = File(f"{folder}/accounts.yaml", (text,), 0o640, (service.programs[0].unit,), group=service.project)
    return replace(service, settings={**service.settings, "oslo_policy": section}, files=(*service.files, file))


def _of_site(project: str, declared: Api, options: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """The rules in the site's own files, in the order in which oslo.policy reads them."""
    folders = options.get("policy_dirs", [])
    folders = folders if isinstance(folders, list) else [folders]
    for place in dict.fromkeys(map(str, (options.get("policy_file", "policy.yaml"), *folders, "policy.d"))):
        for name, content in sorted(declared.contents.items()):
            if posixpath.normpath(place).removeprefix(f"/etc/{project}/") in (name, posixpath.dirname(name)):
                yield from _parsed(content)


def _parsed(content: bytes) -> Iterator[tuple[str, str]]:
    """Of two rules with one name, the last one counts. A rule may be a list of alternatives, each a list of checks."""
    try:
        document = YAML(typ="safe", pure=True).compose(content)
    except YAMLError:
        return  # the service refuses the file, too

    def text(node: Any, between: str) -> str:
        return node.value if node.id == "scalar" else between.join(text(each, " and ") for each in node.value)

    for name, rule in document.value if document and document.id == "mapping" else ():
        if rule.id != "mapping":
            yield str(name.value), text(rule, " or ")
