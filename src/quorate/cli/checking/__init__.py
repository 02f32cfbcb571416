"""`check` and `explain`.

check           `check`: weaknesses, predicted failures and recovery times
check_output    the result of a check as text, JSON and SARIF
check_topology  the results from the dependency graph: downtime, pairs of failures, fixes
check_why       `check --why`: where a resource runs, or why it is stopped
explain         `explain`: what docs/findings.md says about a finding
"""
