"""Reads the configuration of a running cluster over SSH, for `quorate check --live`. Changes nothing.

Other tools may have built the cluster. Each node gets one request.
"""

import asyncio
import contextlib
import time
from collections.abc import Mapping
from typing import Any

from cryptography import x509

from quorate import node
from quorate.errors import HostError
from quorate.hosts import Endpoint, Hosts, NotRoot
from quorate.live.reading import links
from quorate.proof.evidence import cib, corosync
from quorate.proof.evidence.documents import DiskState, Documents, EvidenceError, HostFacts, HostFile, Text, UnitState
from quorate.proof.lint.software import units_of

CONF = "/etc/corosync/corosync.conf"

Answer = Mapping[str, Any]


async def survey(hosts: Hosts, name: str) -> Documents:
    """Reads the host `name` first, then all other nodes in its corosync.conf.

    A node that `hosts` doesn't know is reached by its first address in corosync.conf.

    Raises:
        HostError: the first host can't be read. Failures of other hosts are in the notes.
    """
    answer, clock = await _read(hosts, name, [])
    conf_file = answer["files"].get(CONF)
    conf = corosync.read(Text(CONF, conf_file["text"])) if conf_file else None
    own = _own_name(conf, answer) if conf else answer["hostname"]
    answers: dict[str, tuple[Answer, tuple[float, float]]] = {own: (answer, clock)}
    notes: list[str] = []
    units = _units(answer)
    others = {each.name: each.addresses for each in conf.members if each.name != own and each.addresses} if conf else {}
    unknown = [
        Endpoint(each, addresses[min(addresses)], hosts.user)
        for each, addresses in others.items()
        if each not in hosts.names
    ]
    async with Hosts(unknown) as more:
        found = await asyncio.gather(
            *(_try(hosts if each in hosts.names else more, each, units) for each in others),
        )
    for other, each in zip(others, found, strict=True):
        if isinstance(each, HostError):
            notes.append(f"{other} can't be read: {each.what}")
        else:
            answers[other] = each
    if units:  # the units of Pacemaker's resources are known only now
        again = await _try(hosts, name, units)
        if not isinstance(again, HostError):
            answers[own] = again
    return _documents(answers, own, notes)


def _own_name(conf: corosync.Corosync, answer: Answer) -> str:
    """The first host's name in corosync.conf, found by host name or address."""
    addresses = {each.partition("/")[0] for each in answer["networks"]}
    short = answer["hostname"].partition(".")[0]
    for member in conf.members:
        if member.name in (answer["hostname"], short) or addresses & set(member.addresses.values()):
            return member.name
    return str(answer["hostname"])


def _units(answer: Answer) -> list[str]:
    if not answer["cib"]:
        return []
    try:
        configuration = cib.read(Text("CIB", answer["cib"]))
    except EvidenceError:
        return []
    return sorted({unit for each in configuration.primitives.values() for unit in units_of(each)})


async def _try(hosts: Hosts, name: str, units: list[str]) -> tuple[Answer, tuple[float, float]] | HostError:
    try:
        return await _read(hosts, name, units)
    except HostError as error:
        return error


async def _read(hosts: Hosts, name: str, units: list[str]) -> tuple[Answer, tuple[float, float]]:
    """A host's answer, how far its clock is ahead in seconds, and the precision of that."""
    host = await hosts.host(name)
    start = time.time()
    answer: Answer = await host.python(node.program("inspection/survey"), {"units": units})
    ended = time.time()
    if answer["uid"] != 0:
        raise NotRoot(name)
    # The program has read its clock between the two.
    return answer, (answer["time"] - (start + ended) / 2, (ended - start) / 2)


def _documents(answers: Mapping[str, tuple[Answer, tuple[float, float]]], own: str, notes: list[str]) -> Documents:
    whole = {name: answer for name, (answer, _) in answers.items()}
    with_cib = [name for name, answer in whole.items() if answer["cib"]]
    source = own if own in with_cib else next(iter(with_cib), "")
    if not source:
        notes.append("Pacemaker runs on no node, so there is no CIB")
    conf = whole[own]["files"].get(CONF)
    if conf is None:
        notes.append(f"{own} has no {CONF}")
    drbd = next((name for name, answer in whole.items() if answer["drbd"]), "")
    names = {each.nodeid: each.name for each in corosync.read(Text(CONF, conf["text"])).members} if conf else {}
    return Documents(
        cib=Text(f"CIB on {source}", whole[source]["cib"]) if source else None,
        corosync=Text(f"{own}:{CONF}", conf["text"]) if conf else None,
        drbd=(Text(f"drbdadm dump on {drbd}", whole[drbd]["drbd"]),) if drbd else (),
        hosts={name: _facts(name, answer, clock, names) for name, (answer, clock) in answers.items()},
        notes=tuple(notes),
    )


def _facts(name: str, answer: Answer, clock: tuple[float, float], names: Mapping[str, str]) -> HostFacts:
    return HostFacts(
        name=name,
        files={path: HostFile(**found) if found else None for path, found in answer["files"].items()},
        units={unit: UnitState(**found) for unit, found in answer["units"].items()},
        packages=answer["packages"],
        users=answer["users"],
        agents=frozenset(answer["agents"]),
        networks=tuple(each for each in answer["networks"] if not each.startswith(("127.", "::1/", "fe80"))),
        clock=clock[0],
        clock_precision=clock[1],
        certificates=_certificates(answer["certificates"], answer["time"] - clock[0]),
        disks={resource: DiskState(**state) for resource, state in answer["disks"].items()},
        drbd=answer["module"],
        pacemaker=answer["pacemaker"],
        links=links(answer["links"], names) or None,
    )


def _certificates(texts: Mapping[str, str], now: float) -> dict[str, float]:
    """By file, the seconds until the first of its certificates expires. Unreadable files are left out."""
    found = {}
    for path, text in texts.items():
        with contextlib.suppress(ValueError):
            each = x509.load_pem_x509_certificates(text.encode())
            found[path] = min(one.not_valid_after_utc.timestamp() for one in each) - now
    return found
