"""The attributes and values that Pacemaker accepts. For a single other one, its scheduler rejects the whole CIB."""

import re
from collections.abc import Mapping

from quorate.proof.evidence.pacemaker import Element, is_true

ID = r"[A-Za-z_][A-Za-z0-9_.-]*"
SCORE = r"[+-]?([0-9]+|INFINITY)"
CONTAINERS = ("docker", "podman", "rkt")
_DATE = "id years months weeks days hours minutes seconds monthdays weekdays yeardays weekyears moon"
_SETS = ("instance_attributes", "meta_attributes", "utilization", "cluster_property_set")
_WRITTEN = {
    **dict.fromkeys(_SETS, "id id-ref score"),
    **dict.fromkeys(("group", "clone", "master", "bundle"), "id! description"),
    **dict.fromkeys(("tag", "obj_ref", "resource_ref"), "id!"),
    **dict.fromkeys(CONTAINERS, "image! replicas replicas-per-host masters promoted-max run-command network options"),
    "node": "id uname! type description",
    "nvpair": "id id-ref name value",
    "primitive": "id! class provider type template description",
    "template": "id! class! provider type! description",
    "operations": "id id-ref",
    "op": "id name! interval! description start-delay interval-origin timeout enabled record-pending role on-fail",
    "network": "ip-range-start control-port host-interface host-netmask add-host",
    "port-mapping": "id port internal-port range",
    "storage": "",
    "storage-mapping": "id source-dir source-dir-root target-dir! options",
    "rsc_location": "id rsc rsc-pattern role score node resource-discovery",
    "rsc_colocation": "id score influence rsc with-rsc node-attribute rsc-role with-rsc-role",
    "rsc_order": "id symmetrical require-all score kind first then first-action then-action",
    "rsc_ticket": "id rsc rsc-role ticket! loss-policy",
    "resource_set": "id sequential require-all ordering action role score kind",
    "rule": "id id-ref score score-attribute role boolean-op",
    "expression": "id attribute! operation! value type value-source",
    "date_expression": "id operation! start end",
    "date_spec": _DATE,
    "duration": _DATE,
    "rsc_expression": "id class provider type",
    "op_expression": "id name! interval",
    "fencing-level": "id index! devices! target target-pattern target-attribute target-value",
}
"""By element: its attributes. `!` marks the required ones."""
ATTRIBUTES = {tag: frozenset(names.replace("!", "").split()) for tag, names in _WRITTEN.items()}
_REQUIRED = {tag: re.findall(r"(\S+)!", names) for tag, names in _WRITTEN.items()}
_BOOLEANS = ("enabled", "record-pending", "add-host", "symmetrical", "require-all", "sequential")
_ROLES = ("role", "rsc-role", "with-rsc-role")
_NUMBERS = ("replicas", "replicas-per-host", "masters", "promoted-max", "control-port", "port", "internal-port")
_VALUES = {
    **dict.fromkeys(("id", "id-ref", "template", "rsc", "with-rsc", "first", "then"), ID),
    **dict.fromkeys(_BOOLEANS, "true|false"),
    **dict.fromkeys(_ROLES, "Stopped|Started|Promoted|Unpromoted|Master|Slave"),
    **dict.fromkeys((*_NUMBERS, "host-netmask", "index"), "[0-9]{1,9}"),
    **dict.fromkeys(("action", "first-action", "then-action"), "start|stop|promote|demote"),
    **dict.fromkeys(("uname", "node"), r"\w[\w.-]*"),
    "score": SCORE,
    "class": "ocf|lsb|heartbeat|stonith|upstart|service|systemd|nagios",
    "kind": "Optional|Mandatory|Serialize",
    "on-fail": "ignore|block|demote|stop|restart|standby|fence|restart-container",
    "loss-policy": "stop|demote|fence|freeze",
    "resource-discovery": "always|never|exclusive",
    "boolean-op": "and|or",
    "devices": f"{ID}(,{ID})*",
}
_OLD_PROPERTY = re.compile(
    r"(default[-_](action|migration|resource)|is[-_]managed|expected-quorum|notification-"
    r"|cluster_recheck_|dc_deadtime|election_timeout|no_quorum_|remove_after_|shutdown_escalation|startup_fencing"
    r"|stonith_(action|enabled)|stop_orphan_|symmetric_cluster|transition_idle_)"
    r"|cluster-infrastructure=(heartbeat|openais|classic|cman)"
)


def spelt(name: str, value: str) -> str:
    """A value in the spelling of the schema. The tools accept others, too."""
    if name == "score":
        return re.sub(r"(?i)(inf(inity)?|mandatory)$", "INFINITY", "0" if value.lower() == "advisory" else value)
    if name in _BOOLEANS and is_true(value) == is_true(value, default=True):
        return str(is_true(value)).lower()
    return value.capitalize() if name in (*_ROLES, "kind") else value


def objection(tag: str, attributes: Mapping[str, str]) -> str:
    """Why Pacemaker rejects such an element, without a word of the input. Empty if it accepts it."""
    for name, value in attributes.items():
        if name not in ATTRIBUTES[tag]:
            return f"<{tag}> has no such option"
        if name in _VALUES and (tag, name) != ("node", "id") and not re.fullmatch(_VALUES[name], value):
            return f"`{name}` of <{tag}> is invalid"
    required = [*_REQUIRED[tag]]
    if tag in ("primitive", "template") and "template" not in attributes:
        required += ["class", "type", *(["provider"] if attributes.get("class") == "ocf" else [])]
    return next((f"<{tag}> lacks `{name}`" for name in required if not attributes.get(name)), "")


def choose(cib: Element) -> None:
    """Sets the schema, which no listing names. Only that of Pacemaker 1 accepts its properties."""
    properties = (f"{each.get('name')}={each.get('value')}" for each in cib.iterfind("*/crm_config/*/nvpair"))
    is_old = any(map(_OLD_PROPERTY.match, properties))
    cib.set("validate-with", "pacemaker-2.10" if is_old else "pacemaker-3.9")
    for element in cib.iter() if is_old else ():
        for name in _ROLES:  # pcs 0.11 shows the new names for any CIB
            if old := {"Promoted": "Master", "Unpromoted": "Slave"}.get(element.get(name, "")):
                element.set(name, old)
