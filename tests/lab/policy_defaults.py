"""Runs on a controller: prints the rules whose installed defaults permit something else than the given ones."""

import itertools
import json
import re
import sys
from importlib.metadata import entry_points

CHECK = re.compile(r"[\w']+:(%\([\w.:]+\)s|[\w:]+)")


def is_same(*rules):
    checks = sorted({each[0] for rule in rules for each in CHECK.finditer(rule)})
    both = " == ".join(f"({CHECK.sub(lambda each: f'v[{checks.index(each[0])}]', rule)})" for rule in rules)
    return all(eval(both.replace("@", "1"), {"v": each}) for each in itertools.product((0, 1), repeat=len(checks)))


for project, rules in json.loads(sys.argv[1]).items():
    installed = {each.name: each for each in entry_points(group="oslo.policy.policies")[project].load()()}
    for name, (default, legacy) in rules.items():
        rule = installed.get(name)
        new = rule.check_str if rule else "rule:default"
        old = (rule.deprecated_rule.check_str or "@") if rule and rule.deprecated_rule else new
        if not is_same(default, new) or not is_same(f"{default} or {legacy or default}", f"{new} or {old}"):
            print(f"DIFFERENT: {name} is {new}; without new defaults also {old}")
