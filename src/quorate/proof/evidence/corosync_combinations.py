"""Options in corosync.conf that Corosync refuses together, from exec/totemconfig.c of Corosync 2 and 3."""

import ipaddress
import re
from collections.abc import Iterator

from quorate.proof.evidence.corosync import Corosync
from quorate.proof.evidence.corosync_syntax import Section
from quorate.proof.evidence.documents import Spot

LARGEST_ID = 65535
"""The largest ID of a node with knet."""
Problem = tuple[Spot, str, str]
"""The place, what is wrong, and how to correct it."""


def refused_together(conf: Corosync) -> Iterator[Problem]:
    """Everything with which Corosync doesn't start, although each option alone is valid."""
    yield from _totem(conf)
    yield from (_rings(conf) if conf.is_version_2 else _links(conf))
    yield from _addresses(conf)
    for each in conf.root.one("logging").all("logger_subsys"):
        if "subsys" not in each.keys:
            yield conf.at(each, "subsys"), "a section `logger_subsys` has no `subsys`", "Add `subsys: NAME`."


def encrypts(totem: Section) -> bool:
    """Whether Corosync is told to encrypt."""
    written = [totem.get("crypto_cipher"), totem.get("crypto_hash")]
    return any(each not in (None, "none") for each in written) or (
        totem.get("secauth") == "on" and written != ["none", "none"]
    )


def _totem(conf: Corosync) -> Iterator[Problem]:
    totem = conf.totem
    if "version" not in totem.keys:
        yield conf.at(totem, "version"), "the section `totem` has no `version`", "Add `version: 2`."
    if (totem.get("crypto_cipher") or "none") != "none" and not is_signed(totem):
        what = f"`crypto_cipher: {totem.get('crypto_cipher')}` needs a `crypto_hash`"
        yield conf.at(totem, "crypto_hash"), what, "Set `crypto_hash: sha256`."
    join = totem.number("join", 0)
    if join > conf.consensus * 1000:
        what = f"`join` is {join} ms, more than `consensus` with {conf.consensus * 1000:.0f} ms"
        yield conf.at(totem, "join"), what, "Delete `join`."


def is_signed(totem: Section) -> bool:
    """Whether messages are signed. `secauth` alone sets the cipher and the hash."""
    return (totem.get("crypto_hash") or ("sha1" if totem.get("secauth") == "on" else "none")) != "none"


def _rings(conf: Corosync) -> Iterator[Problem]:
    if len(conf.links) > 1 and conf.is_release_known and (conf.totem.get("rrp_mode") or "none") == "none":
        what = "there are two rings, but `rrp_mode` isn't set"
        yield conf.at(conf.totem, "rrp_mode"), what, "Set `rrp_mode: passive`."


def _links(conf: Corosync) -> Iterator[Problem]:
    several = len(conf.links) > 1
    if conf.transport != "knet":
        for found, what in ((several, "several links"), (encrypts(conf.totem), "encryption")):
            if found:
                what = f"Corosync 3 has no {what} with `transport: {conf.transport}`"
                yield conf.at(conf.totem, "transport"), what, "Set `transport: knet`."
    for node in conf.nodes:
        address, id_ = node.get("ring0_addr"), node.get("nodeid") or ""
        if several and "name" not in node.keys:
            what = f"the node with `ring0_addr: {address}` has several links, but no `name`"
            yield conf.at(node, "name"), what, "Add `name: NAME`, with the name that `crm_node --list` prints."
        if conf.transport == "knet" and id_.isdigit() and not 0 < int(id_) <= LARGEST_ID:
            what = f"the node with `ring0_addr: {address}` has `nodeid: {id_}`, but knet needs 1 to {LARGEST_ID}"
            yield (
                conf.at(node, "nodeid"),
                what,
                "Give all nodes small numbers. This needs a restart of the whole cluster.",
            )


def _addresses(conf: Corosync) -> Iterator[Problem]:
    versions: dict[int, int] = {}
    for member in conf.members:
        for link, address in member.addresses.items():
            if looks_numeric(address):
                try:
                    version = ipaddress.ip_address(address).version
                except ValueError:
                    what = f"{member.name} has `ring{link}_addr: {address[:60]}`, which isn't an IP address"
                    yield member.spot, what, "Write the address of the interface, without its prefix length."
                    continue
                if versions.setdefault(link, version) != version and not conf.is_version_2:
                    what = f"link {link} has IPv4 and IPv6 addresses"
                    yield member.spot, what, "Use one kind of address for a link."


def looks_numeric(address: str) -> bool:
    """Whether an address is written as an IP address, valid or not, instead of a host name."""
    return re.fullmatch(r"[0-9.]+(/\S*)?|[0-9a-fA-F:.]*:[0-9a-fA-F:.]*(/\S*)?", address) is not None
