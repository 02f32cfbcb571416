"""A BMC is unreachable while the lab has removed its address. Its process must outlast that."""

import os
import subprocess
import sys

import pytest

PROGRAM = """
import subprocess, threading
from pyghmi.ipmi.bmc import Bmc
from quorate.lab.bmc import keep_listening
from tests.waiting import await_that

def ip(*words):
    subprocess.run(["ip", *words, "dev", "lo"], check=True)

class Counting(Bmc):
    attempts = 0

    def listen(self):
        self.attempts += 1
        super().listen()

    def get_power_state(self):
        return "on"

ip("link", "set", "up")
ip("address", "add", "192.0.2.1/32")
bmc = Counting({"admin": "password"}, address="192.0.2.1")
ip("address", "delete", "192.0.2.1/32")
threading.Thread(target=keep_listening, args=[bmc], daemon=True).start()
await_that(lambda: bmc.attempts > 1)  # pyghmi has failed
ip("address", "add", "192.0.2.1/32")
subprocess.run("ipmitool -I lanplus -C 3 -H 192.0.2.1 -U admin -P password power status".split(), check=True)
"""


@pytest.mark.skipif(os.geteuid() != 0, reason="NOT RUN: namespaces need root")
@pytest.mark.needs("ipmitool")
def test_it_answers_again_when_its_address_returns():
    command = ["unshare", "--net", sys.executable, "-c", PROGRAM]
    assert "is on" in subprocess.check_output(command, text=True, timeout=120)
