"""What the cloud needs of options that a site may set. Options are named `PROJECT.SECTION.OPTION` here.

A site that adds a plugin doesn't see the list that it replaces. So Quorate's entries stay, after the site's own: the
order is often a preference.
"""

import re
from collections.abc import Callable, Iterator, Sequence

from quorate.cluster.findings import Path, Problem, Severity, quoted
from quorate.services.blocks.own_settings import risk

KEPT = {
    **{f"{project}.oslo_policy.policy_dirs": "" for project in ("keystone", "neutron", "cinder", "glance", "nova")},
    "neutron.DEFAULT.service_plugins": "",
    "neutron.ml2.type_drivers": "",
    "neutron.ml2.tenant_network_types": "",
    "neutron.ml2.mechanism_drivers": "",
    "neutron.ml2.extension_drivers": "",
    "neutron.ml2.physical_network_mtus": "",
    "neutron.ml2_type_flat.flat_networks": "",
    "neutron.ml2_type_vlan.network_vlan_ranges": "",
    "octavia.api_settings.enabled_provider_drivers": "",
    "octavia.driver_agent.enabled_provider_agents": "",
    "cinder.DEFAULT.enabled_backends": "",
    "cinder.DEFAULT.scheduler_default_filters": "AvailabilityZoneFilter CapacityFilter! CapabilitiesFilter!",
    "glance.image_import_opts.image_import_plugins": "",
    "glance.image_format.disk_formats": "raw!",
    "glance.image_format.container_formats": "bare!",
    "keystone.auth.methods": "external password! token! oauth1 mapped application_credential",
    "keystone.federation.trusted_dashboard": "",
    "nova.filter_scheduler.available_filters": "nova.scheduler.filters.all_filters!",
    "nova.filter_scheduler.enabled_filters": "ComputeFilter! ComputeCapabilitiesFilter ImagePropertiesFilter "
    "ServerGroupAntiAffinityFilter ServerGroupAffinityFilter",
}
"""Lists that keep Quorate's entries. Where it has none: entries of the service's default, with `!` after needed ones. A
list that lacks one of those is an addition, and follows them all. Keystone's tokens refer to methods by position."""
PLACEHOLDER = "lvm"
"""Cinder's back end without a `store`. The site's own ones replace it."""
DNS = r"dns(_domain_\w+)?|subnet_dns_publish_fixed_ip"
"""Extension drivers of Neutron that extend each other. Two of them would each store the name of a port."""
LEFT_OUT = {"neutron.DEFAULT.service_plugins": r"router|conntrack_helper|.*\.L3RouterPlugin"}
"""Entries that load Neutron's other implementation of routers."""

NEEDS = (
    ("neutron.ml2.tenant_network_types", "(.+)", "ml2.type_drivers"),
    ("neutron.ml2.external_network_type", "(.+)", "ml2.type_drivers"),
    ("neutron.ml2.extension_drivers", "(uplink_status_propagation)_updatable", "ml2.extension_drivers"),
    ("octavia.api_settings.default_provider_driver", "(.+)", "api_settings.enabled_provider_drivers"),
)
"""An option, a pattern of its entries, and the list that must have the pattern's group."""

RISKS = (
    (r".*\.auth_strategy", "noauth.*", "The API then serves everyone without a login."),
    (
        r"neutron\.DEFAULT\.notify_nova_on_port_status_changes",
        "false|no|off|0",
        "Nova waits for this event, so new servers fail.",
    ),
    (
        r"(nova|cinder)\.DEFAULT\.report_interval",
        r"0|[6-9]\d|\d{3,}",
        "Quorate counts a program as down after 60 seconds without a report.",
    ),
    (
        r"nova\.DEFAULT\.instances_path",
        "(?!/var/lib/nova/instances/?$).*",
        "Quorate mounts and monitors the store of servers at /var/lib/nova/instances.",
    ),
    (
        r"keystone\.identity\.max_password_length",
        r"[12]?\d|3[01]",
        "The passwords of services have 32 characters, and would no longer match.",
    ),
    (
        r"barbican\.\w+\.enabled_(secretstore|crypto)_plugins",
        "(?!.*(store|simple)_crypto).*",
        "Barbican can't read the keys that its default plugin has stored, such as those of encrypted volumes.",
    ),
)
"""Patterns of an option and of its value, and the consequence. Each may fit a site that has prepared for it."""
GENERATED = "k3VxT8qLw2ZrB7mYc5HdN9sJf4GpR6tA"
"""Like the passwords that Quorate creates."""


def entries(text: str) -> list[str]:
    """The entries of a list, as oslo.config's files have it."""
    return [entry for each in text.strip().removeprefix("[").removesuffix("]").split(",") if (entry := each.strip())]


def completed(name: str, own: Sequence[str], ours: Sequence[str]) -> list[str]:
    """The site's entries of a list in `KEPT`, and the others that stay."""
    if "*" in own or (own and ours == [PLACEHOLDER]):
        return [*own]
    is_complete = all(each in (*own, *ours) for each in re.findall(r"(\S+)!", KEPT[name]))
    usual, keys = [] if is_complete else KEPT[name].replace("!", "").split(), {*map(_key, own)}
    found = (*usual, *own, *(each for each in ours if _key(each) not in keys))
    return [each for each in dict.fromkeys(found) if not _is_left_out(name, each)]


def problems(name: str, path: Path, text: str, listed: Callable[[str], list[str]]) -> Iterator[Problem]:
    """The problems of a value. `listed` gives the entries that the service gets for a `SECTION.OPTION`."""
    for entry in entries(text):
        if _is_left_out(name, entry):
            what, means = f"{quoted(entry)} is left out", "It would replace OVN's routers with ones that need agents."
            yield Problem("ignored-setting", path, what, means, "Remove it.", severity=Severity.WARNING)
        for option, pattern, other in NEEDS:
            if option == name and (match := re.fullmatch(pattern, entry)) and match[1] not in map(_key, listed(other)):
                section, _, list_ = other.partition(".")
                what = f"this needs {quoted(match[1])} in {quoted(list_)} of the section {quoted(section)}"
                yield Problem("missing-setting", path, what, "The service fails without it.", "Add it there.")
    for option, pattern, means in RISKS:
        if re.fullmatch(option, name) and re.fullmatch(pattern, text, re.IGNORECASE):
            yield risk(path, means)
    if name == "keystone.security_compliance.password_regex":
        yield from _password_rule(path, text)


def _password_rule(path: Path, pattern: str) -> Iterator[Problem]:
    try:
        if not re.match(pattern, GENERATED):
            means = "Quorate's passwords are 32 letters and digits. `apply` couldn't create or change their accounts."
            yield risk(path, means, "Let the pattern accept them: add `|^[A-Za-z0-9]{32}$` at its end.")
    except re.error as error:
        what = f"this is not a regular expression: {error}"
        yield Problem("bad-setting", path, what, "Keystone would refuse every new password.", "Correct it.")


def _key(entry: str) -> str:
    """What an entry is about: the site's `public:9000` replaces `public:1500`."""
    return "dns" if re.fullmatch(DNS, entry) else re.split(":(?!//)", entry)[0].strip()


def _is_left_out(name: str, entry: str) -> bool:
    return name in LEFT_OUT and re.fullmatch(LEFT_OUT[name], entry) is not None
