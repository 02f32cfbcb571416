"""The saving in oslo.policy changes no decision."""

import itertools
import unittest
from unittest import mock

from oslo_config import cfg
from oslo_policy import _checks, policy

from quorate.node.patches.savings import policy_checks
from quorate.node.patches.targets import install


@policy.register("older")
class Older(policy.Check):
    def __call__(self, target, creds, enforcer):
        return target[self.match]


class PolicyChecks(unittest.TestCase):
    def test_decisions_stay_and_no_signature_is_read_twice(self):
        rules = {"owner": "project_id:%(owner)s", "get": "role:admin or (rule:owner and not older:hidden)"}
        enforcer = policy.Enforcer(cfg.ConfigOpts(), "none", policy.Rules.from_dict(rules), use_conf=False)

        def decisions():
            return [
                enforcer.enforce("get", {"owner": owner, "hidden": hidden}, {"roles": [role], "project_id": "a"})
                for role, owner, hidden in itertools.product(("member", "admin"), "ab", (False, True))
            ]

        self.assertEqual(before := decisions(), [True, False, False, False, True, True, True, True])
        with mock.patch.object(_checks, "_check", _checks._check):
            install(policy_checks)
            self.assertEqual(decisions(), before)
            with mock.patch("inspect.getfullargspec", side_effect=AssertionError):
                self.assertEqual(decisions(), before)
