#!/usr/bin/python3 -IS
"""A fence agent that runs any agent of fence-agents, with secrets from a file, and with a time limit.

As with `fence_quorate.sh`, a reboot is complete as soon as the node is off. The node is switched on in the background,
with attempts for five minutes. A later "off" from this host ends them.

Some agents wait forever for a device that doesn't answer, such as fence_redfish. The limit lets Pacemaker go on to the
next fencing level.

Pacemaker writes the options to the standard input, a line each. All but `PARAMETERS` go to the agent in the same way.
"""

import fcntl
import os
import re
import subprocess
import sys
import syslog
import tempfile
from collections.abc import Mapping

from quorate.node.agents.fence_parameters import AGENT, CA_FILE, DEVICE, OPTIONS_FILE, PARAMETERS, switching_limit
from quorate.node.shared.waiting import polls

AGENTS, RUN = "/usr/sbin", "/run"
SWITCHING_ON, PAUSE = 300, 5
"""Seconds of attempts to switch a node on, and between two of them."""

SNMP_SECRETS = {
    "community": "defCommunity",
    "password": "defAuthPassphrase",
    "passwd": "defAuthPassphrase",
    "snmp_priv_passwd": "defPrivPassphrase",
}
"""Options that agents would pass to snmpget as arguments, with their names in snmp.conf(5)."""
HIDDEN = "in-snmp.conf"
WITHOUT_HIDDEN = f"""\
left=$#
while [ $left -gt 0 ]; do
    if [ "$2" = {HIDDEN} ]; then shift; left=$((left - 1)); else set -- "$@" "$1"; fi
    shift; left=$((left - 1))
done
exec "$@"
"""
"""A script that runs its arguments, without the options whose value is `HIDDEN`."""


def parse(text: str) -> dict[str, str]:
    """Options from lines `NAME=VALUE`."""
    return dict(line.split("=", 1) for line in text.split("\n") if "=" in line)


def call(action: str, options: Mapping[str, str], secrets: Mapping[str, str]) -> tuple[int, str]:
    """Runs the agent. Returns its exit status, and its output without secrets."""
    agent, limit = f"{AGENTS}/{options[AGENT]}", int(options["power_timeout"])
    if action in ("off", "on"):
        limit = switching_limit(limit, int(options["power_wait"]))
    passed = {name: value for name, value in options.items() if name not in PARAMETERS} | {**secrets, "action": action}
    environment = {"PATH": "/usr/sbin:/usr/bin", "REQUESTS_CA_BUNDLE": options.get(CA_FILE, "")}
    try:
        with open(agent, "rb") as source, tempfile.TemporaryDirectory(dir=RUN) as folder:
            if b"fencing_snmp" in source.read():
                passed |= _hide_from_snmp(secrets, folder)
                environment["SNMPCONFPATH"] = f"/etc/snmp:{folder}"
            done = subprocess.run(
                [agent],
                input="".join(f"{name}={_quoted(value)}\n" for name, value in passed.items()).encode(),
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                env=environment,
                timeout=limit,
            )
    except subprocess.TimeoutExpired:
        return 1, f"{options[AGENT]} timed out after {limit} s"
    except OSError as error:
        return 1, str(error)
    output = done.stdout.decode(errors="replace")
    for secret in secrets.values():
        output = output.replace(secret, "***")
    return done.returncode, output


def _quoted(value: str) -> str:
    """Agents remove spaces and a pair of quotes around a value."""
    return f'"{value}"' if value != value.strip().strip('"') else value


def _hide_from_snmp(secrets: Mapping[str, str], folder: str) -> dict[str, str]:
    """Writes the secrets of SNMP to a private folder. Returns the options with which the agent doesn't need them."""
    hidden = {name: re.sub(r'["\\]', r"\\\g<0>", value) for name, value in secrets.items() if name in SNMP_SECRETS}
    settings = "".join(f'{SNMP_SECRETS[name]} "{value}"\n' for name, value in hidden.items())
    for name, text in (("snmp.conf", settings), ("run", WITHOUT_HIDDEN)):
        with open(f"{folder}/{name}", "w", encoding="utf-8") as file:
            file.write(text)
    tools = {f"{tool}_path": f"/bin/sh {folder}/run {tool}" for tool in ("snmpget", "snmpset", "snmpwalk")}
    return tools | dict.fromkeys(hidden, HIDDEN)


def fence(options: Mapping[str, str], secrets: Mapping[str, str]) -> tuple[int, str]:
    """The actions "off" and "reboot". The file of the lock isn't empty while the node should be switched on."""
    with open(f"{RUN}/quorate-switch-on-{options[DEVICE]}", "ab", buffering=0) as wanted:
        wanted.truncate(0)
        fcntl.flock(wanted, fcntl.LOCK_EX)  # "off" must not overtake an attempt to switch on
        status, output = call("off", options, secrets)
        switches_on = status == 0 and options["action"] == "reboot" and wanted.write(b"on")
    if switches_on and os.fork() == 0:
        os.setsid()
        for stream in range(3):  # Pacemaker reads the agent's output until its end
            os.dup2(os.open(os.devnull, os.O_RDWR), stream)
        _switch_on(wanted.name, options, secrets)
        os._exit(0)
    return status, output


def _switch_on(path: str, options: Mapping[str, str], secrets: Mapping[str, str]) -> None:
    syslog.openlog("fence_quorate")
    for _ in polls(SWITCHING_ON, PAUSE):
        with open(path, "rb") as wanted:
            fcntl.flock(wanted, fcntl.LOCK_EX)
            if not wanted.read():
                return
            status, output = call("on", options, secrets)
        syslog.syslog(f"{options[DEVICE]}: {output}")
        if status == 0:
            return
    syslog.syslog(f"{options[DEVICE]}: The node couldn't be switched on. An operator must do that.")


def metadata() -> str:
    """The description for Pacemaker. It has no `plug`, for which Pacemaker would fill in the node's name."""
    parameters = "".join(
        f'<parameter name="{name}"><content type="string"/><shortdesc lang="en">{text}</shortdesc></parameter>'
        for name, text in PARAMETERS.items()
    )
    actions = "".join(f'<action name="{name}"/>' for name in ("on", "off", "reboot", "status", "monitor", "metadata"))
    return (
        '<resource-agent name="fence_quorate_any" shortdesc="Runs an agent of fence-agents">'
        f"<parameters>{parameters}</parameters><actions>{actions}</actions></resource-agent>"
    )


def main() -> int:
    """Runs Pacemaker's action, and returns the exit status. With arguments, as `-o metadata`, it describes itself."""
    options, secrets = {} if sys.argv[1:] else parse(sys.stdin.read()), {}
    if (action := options.get("action", "metadata")) == "metadata":
        print(metadata())
        return 0
    os.umask(0o077)  # any user who can read the lock could delay fencing
    if OPTIONS_FILE in options:
        try:
            with open(options[OPTIONS_FILE], encoding="utf-8") as file:
                secrets = parse(file.read())
        except OSError as error:
            sys.exit(f"{error}. `quorate apply` writes this file on all nodes but the device's own.")
    status, output = fence(options, secrets) if action in ("off", "reboot") else call(action, options, secrets)
    print(output.strip(), file=sys.stderr if status else sys.stdout)
    return status


if __name__ == "__main__":
    sys.exit(main())
