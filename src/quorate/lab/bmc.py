"""The BMC, the outlets and the firmware of one machine. Each power switch has an address of its own.

    python -m quorate.lab.bmc LABFOLDER MACHINE

So the cluster fences with the same agent as on a real site (IPMI or Redfish), with network and password. The BMC
answers while its machine is off. It writes every request that changes power to `bmc.log`, one JSON object a line. In a
lab, a drill reports a node as fenced through its BMC only if this log shows it.

It is as slow as a real one. A call of ipmitool takes most of a second, and switching the machine off takes several.
For a moment after each change it still reports the old state. The fence agent must cope with all of that.

Each BMC is a process, because the sessions of pyghmi share state in their class, and so that one BMC can fail alone.
"""

import enum
import errno
import json
import sys
import threading
import time
from pathlib import Path
from typing import Any

from pyghmi.ipmi.bmc import Bmc

from quorate.lab.lab import Lab
from quorate.lab.redfish import Redfish
from quorate.lab.spec import BmcSpec

_ACTIONS = {0: "off", 1: "on", 2: "cycle", 3: "reset"}  # IPMI 2.0, 28.3 Chassis Control

OFF, SLOWLY_OFF = 3.0, 8.0
"""Seconds that a usual and a slow BMC take to switch the machine off. They acknowledge the request before."""
OLD_STATE = 1.0
"""Seconds after a change in which the BMC reports the state before."""


class Behaviour(enum.StrEnum):
    """How a BMC reacts to requests."""

    NORMAL = ""
    SLOW = "slow"
    WRONG_PASSWORD = "stranger"  # noqa: S105  no password
    """It rejects every log-in."""
    LIES = "liar"
    """It reports the state that was requested, and leaves its machine as it is."""


class Passwords:
    """The BMC's user and password. pyghmi looks them up for each session."""

    def __init__(self, bmc: "Power", user: str, password: str) -> None:
        self._bmc, self._passwords = bmc, {user: password}

    def get(self, user: str) -> str | None:
        """A user's password; None rejects the log-in."""
        return None if self._bmc.behaviour is Behaviour.WRONG_PASSWORD else self._passwords.get(user)


class Power:
    """A BMC's control of its machine, for either protocol."""

    def __init__(self, lab: Lab, name: str) -> None:
        self._lab, self._machine = lab, lab.machine(name)
        self._behaviour = lab.bmc_behaviour_file(name)
        self._reported = "on"
        self._switching_off: threading.Timer | None = None
        self._old_state, self._old_until = "", 0.0
        self._log = lab.bmc_log_file(name)

    def record(self, action: str, client: str) -> None:
        """Logs a request and its client."""
        with self._log.open("a") as log:
            log.write(json.dumps({"time": time.time(), "client": client, "action": action}) + "\n")

    def switch(self, action: str, client: str) -> None:
        """Logs a request for `on` or `off`, and carries it out."""
        self.record(action, client)
        {"on": self.power_on, "off": self.power_off}[action]()

    @property
    def behaviour(self) -> Behaviour:
        """The present behaviour, read from its file."""
        try:
            return Behaviour(self._behaviour.read_text())
        except FileNotFoundError:
            self._reported = "on"
            return Behaviour.NORMAL

    def get_power_state(self) -> str:
        """The power state that is reported, `on` or `off`."""
        if self.behaviour is Behaviour.LIES:
            return self._reported
        if time.monotonic() < self._old_until:
            return self._old_state
        return "on" if self._machine.is_on() else "off"

    def power_off(self) -> None:
        """Cuts the power, without a shutdown of the system."""
        if self.behaviour is Behaviour.LIES:
            self._reported = "off"
        # A repeated request starts no second timer, which would end after a following "on".
        elif self._machine.is_on() and not (self._switching_off and self._switching_off.is_alive()):
            seconds = SLOWLY_OFF if self.behaviour is Behaviour.SLOW else OFF
            self._keep_reporting("on", seconds + OLD_STATE)
            self._switching_off = threading.Timer(seconds, self._machine.power_off)
            self._switching_off.start()

    def _keep_reporting(self, state: str, seconds: float) -> None:
        self._old_state, self._old_until = state, time.monotonic() + seconds

    def power_on(self) -> None:
        """Switches the machine on. Its system starts after the firmware's time."""
        if self.behaviour is Behaviour.LIES:
            self._reported = "on"
        elif not self._machine.is_on():
            self._keep_reporting("off", OLD_STATE)
            self._boot()

    def _boot(self) -> None:
        self._machine.switch_on()
        threading.Timer(self._lab.spec.firmware_seconds, self._lab.start_if_on, [self._machine.name]).start()

    def supply(self, action: str, client: str) -> None:
        """The last outlet goes `off`, or the first comes `on`. Faults of the BMC don't affect that."""
        self.record(action, client)
        {"on": self._boot, "off": self._machine.power_off}[action]()

    def power_reset(self) -> None:
        """Switches the machine off and on."""
        if self.behaviour is not Behaviour.LIES:
            self._machine.power_off()
        self.power_on()

    power_cycle = power_reset


class MachineBmc(Power, Bmc):  # type: ignore[misc]  # pyghmi has no types
    """Chassis control and status of one machine, by IPMI 2.0."""

    def __init__(self, lab: Lab, name: str) -> None:
        spec = lab.spec.machine(name).bmc
        Power.__init__(self, lab, name)
        Bmc.__init__(self, Passwords(self, spec.user, _password(spec)), spec.port or 623, address=str(spec.address))

    def handle_raw_request(self, request: dict[str, Any], session: Any) -> None:
        """Answers after a delay."""
        time.sleep(self._lab.spec.bmc_seconds)
        super().handle_raw_request(request, session)

    def control_chassis(self, request: dict[str, Any], session: Any) -> None:
        """Logs the request, and carries it out."""
        self.record(_ACTIONS.get(request["data"][0], "other"), session.sockaddr[0].removeprefix("::ffff:"))
        super().control_chassis(request, session)


class Outlet:
    """The outlet of one power supply. The machine runs while any is on, and starts when its power returns."""

    def __init__(self, power: Power, file: Path, all_files: list[Path]) -> None:
        self._power, self._file, self._others = power, file, {*all_files} - {file}

    def get_power_state(self) -> str:
        """Its own state, whatever that of the machine is."""
        return "off" if self._file.exists() else "on"

    def switch(self, action: str, client: str) -> None:
        """Carries out a request for `on` or `off`."""
        if action != self.get_power_state():
            if all(map(Path.exists, self._others)):
                self._power.supply(action, client)
            (self._file.touch if action == "off" else self._file.unlink)()


def _password(spec: BmcSpec) -> str:
    return spec.password_file.read_text().strip()


def keep_listening(bmc: Bmc) -> None:
    """Never returns. pyghmi sends packets to its own address, which fails while the lab has removed that."""
    while True:
        try:
            bmc.listen()
        except OSError as error:
            if error.errno != errno.ENETUNREACH:
                raise
            time.sleep(0.1)


def serve(lab: Lab, name: str) -> None:
    """Answers at the addresses of a machine's BMC and outlets. Never returns."""
    spec, files = lab.spec.machine(name), lab.outlet_files(name)
    power = Power(lab, name) if spec.bmc.certificate else MachineBmc(lab, name)
    for outlet, file in zip(spec.outlets, files, strict=True):
        server = Redfish(outlet, Outlet(power, file, files), {outlet.user: _password(outlet)}.get, lambda: 0)
        threading.Thread(target=server.serve_forever, daemon=True).start()
    if isinstance(power, MachineBmc):
        keep_listening(power)
    else:
        passwords = Passwords(power, spec.bmc.user, _password(spec.bmc))
        Redfish(spec.bmc, power, passwords.get, lambda: lab.spec.bmc_seconds).serve_forever()


def restart(lab: Lab, name: str) -> None:
    """The machine's firmware: starts the machine again each time its system has asked for a restart. Never returns."""
    while True:
        if lab.machine(name).has_restarted():
            lab.machine(name).reset()
            time.sleep(lab.spec.firmware_seconds)
            lab.start_if_on(name)
        time.sleep(0.5)  # any process may have started the machine, so wait(2) can't be used


if __name__ == "__main__":
    own_lab, machine = Lab(Path(sys.argv[1])), sys.argv[2]
    threading.Thread(target=restart, args=[own_lab, machine], daemon=True).start()
    serve(own_lab, machine)
