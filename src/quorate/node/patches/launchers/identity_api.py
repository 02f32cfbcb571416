"""Keystone as a WSGI application, with its policy loaded before the first request.

Keystone itself loads the policy in the first request that needs it, without a lock. Other threads find no rules in that
time, and refuse their requests with the status 403. That is likely after a restart under load.
"""

from importlib import import_module

from quorate.node.patches.corrections import (
    cached_tokens,
    delegated_tokens,
    identity_audit,
    request_state,
    second_passwords,
)
from quorate.node.patches.savings import known_passwords, token_checks
from quorate.node.patches.targets import install

application = import_module("keystone.server.wsgi").initialize_public_application()

policy = import_module("keystone.common.rbac_enforcer").RBACEnforcer()  # all instances share their state
policy.suppress_deprecation_warnings = True  # as within a request
policy._enforcer.load_rules()

install(second_passwords, request_state, identity_audit, delegated_tokens)
install(cached_tokens, known_passwords, token_checks)
