"""The options of Pacemaker 1.1 to 3.0, and the values that it refuses.

From lib/common/options.c, lib/pengine and daemons/fenced of the releases 1.1.24 to 3.0.2. In 1.1, the same is in
lib/common/utils.c, crmd and fencing.
"""

import re
from collections.abc import Iterable

from quorate.proof.evidence.pacemaker import seconds


def _names(text: str) -> frozenset[str]:
    return frozenset(text.split())


PROPERTIES = _names("""
    batch-limit cluster-delay cluster-infrastructure cluster-ipc-limit cluster-name cluster-recheck-interval
    concurrent-fencing crmd-finalization-timeout crmd-integration-timeout crmd-transition-delay dc-deadtime
    dc-version default-action-timeout default-resource-stickiness election-timeout enable-acl
    enable-startup-probes fence-reaction fence-remote-without-quorum fencing-action fencing-enabled
    fencing-max-attempts fencing-reaction fencing-timeout fencing-watchdog-timeout have-watchdog
    is-managed-default join-finalization-timeout join-integration-timeout last-lrm-refresh load-threshold
    maintenance-mode migration-limit no-quorum-policy node-action-limit node-health-base node-health-green
    node-health-red node-health-strategy node-health-yellow node-pending-timeout pe-error-series-max
    pe-input-series-max pe-warn-series-max placement-strategy priority-fencing-delay remove-after-stop
    shutdown-escalation shutdown-lock shutdown-lock-limit start-failure-is-fatal startup-fencing
    stonith-action stonith-enabled stonith-max-attempts stonith-timeout stonith-watchdog-timeout
    stop-all-resources stop-orphan-actions stop-orphan-resources stop-removed-actions stop-removed-resources
    symmetric-cluster transition-delay
""")
"""Cluster properties."""
META = _names("""
    allow-migrate allow-unhealthy-nodes clone-max clone-min clone-node-max container-attribute-target critical
    failure-timeout globally-unique interleave is-managed maintenance master-max master-node-max
    migration-threshold multiple-active notify ordered priority promotable promoted-max promoted-node-max
    remote-addr remote-allow-migrate remote-connect-timeout remote-node remote-port requires
    resource-stickiness restart-type target-role
""")
"""Meta attributes of resources."""
OPERATION = _names("""
    description enabled id interval interval-origin name on-fail record-pending requires role start-delay timeout
    OCF_CHECK_LEVEL
""")
"""Options of operations."""
OPERATION_NAMES = _names("demote migrate_from migrate_to monitor notify promote reload reload-agent start stop")
_ACTIONS = ("reboot", "off", "on", "list", "monitor", "status")
FENCING = frozenset(
    {"pcmk_host_list", "pcmk_host_map", "pcmk_host_check", "pcmk_host_argument", "pcmk_delay_max", "pcmk_delay_base"}
    | {"pcmk_action_limit", "pcmk_monitor_timeout"}
    | {f"pcmk_{action}_{what}" for action in _ACTIONS for what in ("action", "timeout", "retries")}
)
"""Pacemaker's own parameters of fence devices, pacemaker-fenced(7)."""

_CHANGED: dict[str, tuple[str, tuple[int, ...]]] = {
    "default-action-timeout": ("timeout in op_defaults", (2, 0)),
    "default-resource-stickiness": ("resource-stickiness in rsc_defaults", (2, 0)),
    "is-managed-default": ("is-managed in rsc_defaults", (2, 0)),
    "crmd-finalization-timeout": ("join-finalization-timeout", (3, 0)),
    "crmd-integration-timeout": ("join-integration-timeout", (3, 0)),
    "crmd-transition-delay": ("transition-delay", (3, 0)),
    "remove-after-stop": ("", (3, 0)),
    "restart-type": ("", (3, 0)),
}
"""Removed options: what replaces them, and the first release that ignores them."""
_NEW = {f"fencing-{it}": f"stonith-{it}" for it in _names("action enabled max-attempts timeout watchdog-timeout")}
_NEW |= {"fencing-reaction": "fence-reaction"}
"""Names that releases before 3.0.2 ignore, and the names that these know."""

_BOOLEANS = _names("""
    concurrent-fencing enable-acl enable-startup-probes fence-remote-without-quorum is-managed-default
    maintenance-mode remove-after-stop shutdown-lock start-failure-is-fatal startup-fencing stonith-enabled
    stop-all-resources stop-orphan-actions stop-orphan-resources stop-removed-actions stop-removed-resources
    symmetric-cluster
    allow-migrate allow-unhealthy-nodes critical globally-unique interleave is-managed maintenance notify ordered
    promotable
    enabled standby
""")
_DURATIONS = _names("""
    cluster-delay cluster-recheck-interval crmd-finalization-timeout crmd-integration-timeout
    crmd-transition-delay dc-deadtime default-action-timeout election-timeout join-finalization-timeout
    join-integration-timeout node-pending-timeout priority-fencing-delay shutdown-escalation shutdown-lock-limit
    stonith-timeout transition-delay
    failure-timeout interval remote-connect-timeout start-delay timeout pcmk_delay_max
""") | {f"pcmk_{action}_timeout" for action in _ACTIONS}
_WITHOUT_ISO = _names("timeout start-delay pcmk_delay_max") | {f"pcmk_{action}_timeout" for action in _ACTIONS}
"""Durations that can't be written as `PT30S`."""
_FIVE_SECONDS = _names("cluster-delay dc-deadtime default-action-timeout")
"""Durations that Pacemaker 1.1 refuses below 5 s."""
_NUMBERS = _names("""
    batch-limit cluster-ipc-limit default-resource-stickiness migration-limit node-action-limit node-health-base
    node-health-green node-health-red node-health-yellow pe-error-series-max pe-input-series-max
    pe-warn-series-max stonith-max-attempts
    clone-max clone-min clone-node-max master-max master-node-max migration-threshold priority promoted-max
    promoted-node-max resource-stickiness
    pcmk_action_limit
""")
_WORDS = {
    "fence-reaction": "stop panic",
    "fencing-reaction": "stop panic",
    "multiple-active": "stop_start stop_only block stop_unexpected",
    "no-quorum-policy": "stop freeze ignore demote fence suicide",
    "node-health-strategy": "none migrate-on-red only-green progressive custom",
    "on-fail": "ignore block stop restart standby fence restart-container demote migrate nothing",
    "on-fail of stop": "ignore block stop restart fence restart-container migrate nothing",
    "pcmk_host_check": "dynamic-list static-list status none",
    "placement-strategy": "default utilization minimal balanced",
    "requires": "nothing quorum fencing unfencing",
    "restart-type": "ignore restart",
    "stonith-action": "reboot off poweroff",
    "target-role": "Started Stopped Promoted Unpromoted Master Slave",
}
"""By option: all values of any release."""
_SINCE = {
    ("multiple-active", "stop_unexpected"): (2, 1, 3),
    ("no-quorum-policy", "demote"): (2, 0, 5),
    ("no-quorum-policy", "fence"): (2, 1, 9),
    ("on-fail", "demote"): (2, 0, 5),
    ("target-role", "Promoted"): (2, 1, 0),
    ("target-role", "Unpromoted"): (2, 1, 0),
}
"""The releases that added values."""
_UNTIL = {("on-fail of stop", "stop"): (2, 0, 5), ("stonith-action", "poweroff"): (3, 0, 0)}
"""The releases that no longer accept values."""
_OUTDATED = {"Master": "Promoted", "Slave": "Unpromoted", "suicide": "fence", "poweroff": "off"}
_OUTDATED |= {"migrate": "restart", "nothing": "ignore"}
"""Accepted values that aren't suggested where the second one is accepted, too."""
_DEFAULT = ("default", "#default")
"""Meta attributes accept these words for their default."""


def replacement(option: str, release: tuple[int, ...]) -> str | None:
    """What this release has instead of an option of another release. Empty if nothing, None if it knows the option."""
    if not release:
        return None
    if option in _NEW and release < (3, 0, 2):
        return _NEW[option]
    plain = option.replace("_", "-")
    new, since = _CHANGED.get(plain, (plain, (2, 0)))
    is_known = option in _CHANGED or (option != plain and plain in PROPERTIES)
    return new if is_known and release >= since else None


def refused(option: str, value: str, release: tuple[int, ...] = ()) -> str:
    """What Pacemaker expects instead of this value. Empty if it accepts the value.

    Args:
        option: a cluster property, a meta attribute, an option of an operation or a parameter of a fence device;
            `on-fail of stop` for the option `on-fail` of a stop.
        value: the value as written.
        release: Pacemaker's version. If it is unknown, all values of any version are accepted.
    """
    word = value.lower()
    if option in META and word in _DEFAULT:
        return ""
    if option in _BOOLEANS:
        return "" if word in _TRUE_OR_FALSE else "`true` or `false`"
    if option in _DURATIONS:
        return _refused_duration(option, value, release)
    if option in _NUMBERS:
        accepted = re.match(r"\s*[+-]?\d", value) or word in ("infinity", "+infinity", "-infinity", *_COLOURS)
        return "" if accepted else "a whole number or INFINITY"
    if option == "load-threshold":
        return "" if re.match(r"\s*\+?[\d.]+%", value) else "a percentage, such as `80%`"
    if option in _WORDS:
        accepted_words = _accepted(option, release)
        if word not in (each.lower() for each in accepted_words):
            return f"one of {', '.join(_suggested(accepted_words))}"
    return ""


_TRUE_OR_FALSE = _names("true on yes y 1 false off no n 0")
_COLOURS = ("red", "yellow", "green")


def _refused_duration(option: str, value: str, release: tuple[int, ...]) -> str:
    is_iso = value.lstrip().startswith("P")
    is_old = release[:1] == (1,)
    if is_iso and option not in _WITHOUT_ISO and (option == "interval" or not is_old):
        return ""
    length = seconds(value)
    if length is None or is_iso:
        return "a time, such as `30s`, `500ms`, `5min` or `1h`"
    return "at least 5 s" if is_old and option in _FIVE_SECONDS and length < 5 else ""


def _accepted(option: str, release: tuple[int, ...]) -> list[str]:
    """The values of an option in this release. Of a release without its last number, the newest counts."""
    words = _WORDS[option].split()
    if not release:
        return words
    exact = release if len(release) > 2 else (*release, 99)
    return [
        word for word in words if _SINCE.get((option, word), ()) <= exact and exact < _UNTIL.get((option, word), (99,))
    ]


def _suggested(words: Iterable[str]) -> list[str]:
    known = list(words)
    return [word for word in known if _OUTDATED.get(word) not in known]
