"""Lets oslo.policy inspect the signature of each kind of check once. No result of a check is cached.

Upstream inspects it for each term of each rule. Neutron checks several rules for each object of a list.
"""

import inspect
from typing import Any

from quorate.node.patches.targets import wraps

TAKES_RULE: dict[type, bool] = {}


@wraps("oslo_policy._checks", "_check(rule, target, creds, enforcer, current_rule)")
def known_signatures(_original: Any, rule: Any, target: Any, creds: Any, enforcer: Any, current_rule: Any) -> Any:
    """Older kinds of checks, such as Neutron's own, lack the last parameter."""
    if (kind := type(rule)) not in TAKES_RULE:
        TAKES_RULE[kind] = len(inspect.getfullargspec(rule.__call__).args) > 4
    return rule(target, creds, enforcer, current_rule) if TAKES_RULE[kind] else rule(target, creds, enforcer)
