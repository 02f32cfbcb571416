"""Two security fixes that Debian's Keystone has, and the wheel of 29.1.0 lacks. They also fit a version with the fixes.

- CVE-2026-90460: a token of a trust or an application credential can't use the API for credentials, and an update
  changes only a credential's `blob`.
- CVE-2026-80182: a token keeps the method of a login with EC2 or OAuth 2 credentials. Keystone's checks rely on it.
"""

import re
from importlib import import_module
from typing import Any

from quorate.node.patches.targets import requires, wraps

ACTIONS = re.compile(r"identity:((ec2_)?(get|create|update|delete)_credential|ec2_list_credentials)")
"""The other list applies `get_credential` to each item."""
METHODS = {2**32: "ec2credential", 2**33: "oauth2_credential"}
"""By their number in a token. It is the same as in Debian's release, whose tokens stay valid."""

classified = requires("keystone.api._shared.delegation", "is_delegated_method(token)", only="2026.1")


@wraps("keystone.auth.plugins.core", "construct_method_map_from_config()", only="2026.1")
def _all_methods(configured: Any) -> Any:
    return configured() | METHODS


@wraps("keystone.common.rbac_enforcer.enforcer", "RBACEnforcer._enforce(self, credentials, action, ...)", only="2026.1")
def _guarded(enforce: Any, self: Any, credentials: Any, action: str, *arguments: Any, **options: Any) -> Any:
    result = enforce(self, credentials, action, *arguments, **options)
    if ACTIONS.fullmatch(action):
        request, errors = import_module("flask").request, import_module("keystone.exception")
        token = request.environ["KEYSTONE_AUTH_CONTEXT"].get("token")  # a login with a certificate has none
        if token and (token.trust_id or import_module("keystone.api._shared.delegation").is_delegated_method(token)):
            raise errors.ForbiddenAction(action=f"{action} with a delegated token")
        if request.method == "PATCH" and {*request.get_json(force=True)["credential"]} != {"blob"}:
            raise errors.ValidationError("Only the blob of a credential can be changed.")
    return result
