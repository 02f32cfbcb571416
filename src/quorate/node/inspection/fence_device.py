"""Asks a fence device for the power state, with settings that aren't installed yet. It switches nothing.

Request: `parameters` of the device in the CIB, and the content of its `files` by path.
Answer: the `result`, which is `on`, `off` or a kind of failure, and a `detail` without secrets.
"""

import json
import os
import re
import subprocess
import sys
import tempfile

from quorate.node.agents import fence_any
from quorate.node.agents.fence_parameters import AGENT, CA_FILE, OPTIONS_FILE, PARAMETERS

FAILURES = {
    "certificate": r"certificate verify failed[^(]*|hostname .* doesn't match[^)]*|\[X509[^(]*",
    "name": r"Name or service not known|failure in name resolution|No address associated|Address lookup .*failed",
    "privilege": r"Set Session Privilege Level .*|unauthorized role|invalid role|Insufficient privilege",
    "cipher": r"no matching cipher suite|invalid \w+ algorithm",
    "login": r"RAKP \d (HMAC is invalid|message indicates an error.*)|Authentication failure|Unknown user name",
    "unreachable": r"timed out.*|Timeout.*|Connection refused|No route to host|is unreachable|Unable to establish.*"
    r"|Unable to connect.*",
}
"""By kind: the words of the programs. The first kind that matches counts."""
REDFISH_REJECTS = r"KeyError: 'Members'|Expecting value|Unable to get PowerState|\A\s*\Z"
"""fence_redfish ignores the status of HTTP, and fails on the body of the refusal."""


def ask(parameters: dict[str, str], files: dict[str, str]) -> tuple[str, str]:
    """The result and its detail."""
    return (_agent if AGENT in parameters else _ipmi)(parameters, files)


def _ipmi(parameters: dict[str, str], files: dict[str, str]) -> tuple[str, str]:
    """Only `ipmitool -v` tells a wrong password from a BMC that doesn't answer."""
    password = next(text for path, text in files.items() if os.path.basename(path) == parameters["ip"])
    argv = ["ipmitool", "-v", "-I", "lanplus", "-N", "2", "-E", "-H", parameters["ip"].partition(":")[0]]
    for flag, name in (("-U", "username"), ("-p", "ipport"), ("-C", "cipher"), ("-L", "privlvl")):
        argv += [flag, parameters[name]] if name in parameters else []
    try:
        done = subprocess.run(
            [*argv, "chassis", "power", "status"],
            env={"PATH": os.defpath, "IPMI_PASSWORD": password.strip()},
            capture_output=True,
            errors="replace",
            timeout=int(parameters["power_timeout"]),
        )
    except subprocess.TimeoutExpired as error:
        return _failure(f"{(error.stderr or b'').decode(errors='replace')}\ntimed out")
    state = re.search(r"Chassis Power is (on|off)", done.stdout)
    return (state[1], "") if state else _failure(done.stderr)


def _agent(parameters: dict[str, str], files: dict[str, str]) -> tuple[str, str]:
    options = {name: value for name, value in parameters.items() if not name.startswith("pcmk_")}
    secrets = fence_any.parse(files.get(options.get(OPTIONS_FILE, ""), ""))
    status, metadata = fence_any.call("metadata", options, {})
    if status:
        return "agent", options[AGENT]
    # An agent ignores an unknown option, and writes it to the journal with its value.
    known = {name.replace("-", "_") for name in re.findall(r'<parameter name="([^"]+)"', metadata)}
    if unknown := {*options, *secrets} - known - {*PARAMETERS}:
        return "option", ", ".join(sorted(unknown))
    with tempfile.NamedTemporaryFile(buffering=0) as trusted:
        if CA_FILE in options:
            trusted.write(files[options[CA_FILE]].encode())
            options[CA_FILE] = trusted.name
        status, output = fence_any.call("status", options, secrets)
    if status in (0, 2):  # FenceAgentAPI.md
        return "off" if status else "on", ""
    if options[AGENT] == "fence_redfish" and re.search(REDFISH_REJECTS, output):
        return "login", "it answers, but not with the power state"
    return _failure(output)


def _failure(output: str) -> tuple[str, str]:
    for kind, words in FAILURES.items():
        if found := re.search(words, output):
            return kind, found[0].strip()
    lines = [line for line in output.splitlines() if line.strip() and "for usage" not in line]
    return "other", "".join(lines[-1:]).rpartition("ERROR: ")[2][:300]


if __name__ == "__main__":
    print(json.dumps(dict(zip(("result", "detail"), ask(**json.load(sys.stdin)), strict=True))))
