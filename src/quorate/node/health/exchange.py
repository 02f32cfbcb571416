"""Each controller asks each host for its report once a second, by UDP, on every network that both have.

So one dead link hides no report, and a host knows its dead links by the missing requests. A report can lead to fencing.
So it is signed with the key of its host, and repeats the random number of a recent request. Controllers derive all
keys from one; a compute node has only its own.

During a rotation each host has two keys. It signs with the first, and accepts both.
"""

import contextlib
import hmac
import json
import os
import select
import socket
import time
import zlib
from collections import deque
from collections.abc import Callable, Mapping
from typing import Any

from quorate.node.health.checks import Report
from quorate.node.shared.pings import BUFFER, SO_RCVBUFFORCE, SO_SNDBUFFORCE

ROUNDS = 6
"""A report counts for so many rounds. With seconds instead, a pause of this controller would silence all hosts."""
IP_FREEBIND = 15
REQUEST, ANSWER = b"?", b"!"
SIGNATURE, LARGEST = 32, 1 << 20
"""Bytes."""


def key_of(host: str, key: str) -> str:
    """A host's key, from that of the controllers."""
    return hmac.digest(key.encode(), host.encode(), "sha256").hex()


class Exchange:
    """The sockets of one host. The settings are those of `quorate.design.health`."""

    def __init__(self, settings: Mapping[str, Any], keys: str, report: Callable[[], Report]) -> None:
        self._settings, self._report, self._hosts = settings, report, settings.get("hosts", {})
        self._given = ""
        self._keys: dict[str, list[str]] = {}
        self.use(keys)
        self._owners = {address: name for name, own in self._hosts.items() for address in own["addresses"].values()}
        self._sockets = {network: self._bound(address) for network, address in settings["addresses"].items()}
        self._heard = dict.fromkeys(self._sockets, time.monotonic())
        self._nonces: deque[str] = deque(maxlen=ROUNDS)
        self._answers: dict[str, tuple[str, Report]] = {}
        self._askers: dict[tuple[str, str], str] = {}
        self.routers: Mapping[str, list[str]] = {}
        """By provider network: the upstream routers that the controllers want tested."""

    @property
    def reports(self) -> dict[str, Report]:
        """The recent ones, by host."""
        answers = ((name, *self._answers[name]) for name in self._hosts if name in self._answers)
        return {name: report for name, nonce, report in answers if nonce in self._nonces}

    @property
    def seen(self) -> set[str]:
        """The hosts that have ever answered."""
        return {*self._answers}

    @property
    def links(self) -> dict[str, bool]:
        """By network: whether requests of another host arrive there, compared with the best network."""
        return {network: max(self._heard.values()) - last < ROUNDS for network, last in self._heard.items()}

    def use(self, keys: str) -> None:
        """Takes this host's keys, one in each line. Without any, as from a broken disk, the present ones stay."""
        if keys != self._given and (lines := keys.split()):
            own = self._settings["name"]
            derived = {name: [key_of(name, each) for each in lines] for name in (own, *self._hosts)}
            self._given, self._keys = keys, derived if self._hosts else {own: lines}

    def ask(self, routers: Mapping[str, list[str]] | None) -> None:
        """Begins a round of a controller."""
        self._nonces.append(os.urandom(12).hex())
        body = REQUEST + _packed([self._nonces[-1], routers])
        for name, host in self._hosts.items():
            for network in host["addresses"].keys() & self._sockets.keys():
                self._send(network, host["addresses"][network], body, name)

    def announce(self) -> None:
        """Answers the last requests again, after an urgent change."""
        for network, address in self._askers:
            self._answer(network, address)

    def listen(self, seconds: float) -> None:
        """Handles requests and answers for so long."""
        end, networks = time.monotonic() + seconds, {each: name for name, each in self._sockets.items()}
        while (left := end - time.monotonic()) > 0:
            for each in select.select([*networks], [], [], left)[0]:
                with contextlib.suppress(OSError, ValueError, TypeError, zlib.error):
                    packet, (sender, _) = each.recvfrom(1 << 16, socket.MSG_DONTWAIT)
                    self._receive(networks[each], sender, packet[:SIGNATURE], packet[SIGNATURE:])

    def _receive(self, network: str, sender: str, signature: bytes, body: bytes) -> None:
        is_request = body.startswith(REQUEST)
        if sender not in (self._settings["controllers"] if is_request else self._owners):
            return
        keys = self._keys[self._settings["name"] if is_request else self._owners[sender]]
        if not any(hmac.compare_digest(signature, hmac.digest(each.encode(), body, "sha256")) for each in keys):
            return
        nonce, content = json.loads(zlib.decompressobj().decompress(body[1:], LARGEST))
        if is_request:
            if sender != self._settings["addresses"][network]:
                self._heard[network] = time.monotonic()
            self.routers = self.routers if content is None else content
            self._askers[network, sender] = nonce
            self._answer(network, sender)
        elif nonce in self._nonces:
            self._answers[self._owners[sender]] = nonce, content

    def _answer(self, network: str, address: str) -> None:
        body = ANSWER + _packed([self._askers[network, address], self._report()])
        self._send(network, address, body, self._settings["name"])

    def _send(self, network: str, address: str, body: bytes, key_owner: str) -> None:
        packet = hmac.digest(self._keys[key_owner][0].encode(), body, "sha256") + body
        with contextlib.suppress(OSError):
            self._sockets[network].sendto(packet, socket.MSG_DONTWAIT, (address, self._settings["port"]))

    def _bound(self, address: str) -> socket.socket:
        own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        own.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
        for option in (SO_SNDBUFFORCE, SO_RCVBUFFORCE):
            with contextlib.suppress(PermissionError):
                own.setsockopt(socket.SOL_SOCKET, option, BUFFER * (16 + len(self._hosts)))
        own.bind((address, self._settings["port"]))
        return own


def _packed(content: object) -> bytes:
    return zlib.compress(json.dumps(content).encode(), 1)
