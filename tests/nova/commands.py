"""Quorate's commands on the cloud of these tests. Only their ways to the hosts are replaced."""

import re
import sqlite3
from dataclasses import replace
from types import SimpleNamespace
from unittest import mock

from nova.compute.power_state import PAUSED, SHUTDOWN
from nova.db.api import api as api_database
from nova.db.main import api as database
from placement import db_api as placement_database

from nova import context
from quorate.errors import HostError
from quorate.node.shared.errors import Failed
from quorate.node.tasks import maintenance
from quorate.operations import draining
from quorate.reconcile import corrections, evacuations, records, volumes
from quorate.reconcile.reality import Domain, Reality

JOINED = re.compile(r"UPDATE (\S+ AS (\w+))\s+JOIN (.*?)\s+SET (.*?)\s+WHERE (.*)", re.DOTALL)


def finished(coroutine):
    """Nothing here waits, so it needs no event loop."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("it waits")


def hypervisor(cloud, name, terms=draining.USUAL):
    """The part of `maintain` and `upgrade` that moves servers."""

    class Hypervisor(draining.Hypervisor):
        async def _ask(self, action, todo, tried=(), kept=()):
            try:
                if action == "look":
                    return maintenance.look(cloud.nova, name)
                return maintenance.drain(cloud.nova, name, tried, kept=kept)
            except Failed as error:
                raise HostError(str(error)) from None

    async def processes(*_):
        if not (own := cloud.hypervisors[name]).has_power:
            raise HostError("no answer")
        lines = (f"qemu-system-x86_64 -uuid {id_}\n" for id_, each in own.instances.items() if each.state != SHUTDOWN)
        return SimpleNamespace(stdout="".join(lines))

    hosts = SimpleNamespace(host=mock.AsyncMock(return_value=SimpleNamespace(run=processes)))
    return Hypervisor(None, hosts, name, maintenance.REASON, terms)


def maintain(cloud, name, terms=draining.USUAL):
    """Raises QuorateError."""
    pauses = []

    async def pause(*_):
        if len(pauses) == 5:
            raise HostError("the operator has given up")
        pauses.append(cloud.run_for(10))

    with mock.patch("quorate.hosts.waiting.asyncio", SimpleNamespace(sleep=pause)):
        finished(finished(hypervisor(cloud, name, terms).drain()).do(lambda _: None))


def back_up():
    return {name: each.serialize() for name, each in _connections().items()}


def restore(cloud, backup):
    """The databases of Nova and Placement, with the corrections of `quorate restore`."""
    then, scratch = _read(cloud, backup)
    now, _ = _read(cloud, back_up())
    found = [
        Domain(id_, "web", host, 1, each.state != SHUTDOWN, dict.fromkeys(each.volumes), is_paused=each.state == PAUSED)
        for host, own in cloud.hypervisors.items()
        for id_, each in own.instances.items()
    ]
    real = Reality({}, frozenset(cloud.hypervisors), (), tuple(found)).preferring(then.places).preferring(now.places)
    tables = [each for each in (*records.TABLES, evacuations.SERVICES) if each[0] in backup]
    every = (*corrections.find(then, real, tables), *volumes.attachments(then, now, tables))
    for each in (*every, *evacuations.find(then, now, real, tables)):
        if "AUTO_INCREMENT" not in each.statements:
            scratch.executescript(";".join(map(_for_sqlite, each.statements.split(";"))))
    for name, each in _connections().items():
        scratch.backup(each, name=name)


def _connections():
    engines = {
        "nova": database.get_context_manager(context.get_admin_context()).writer.get_engine(),
        "nova_api": api_database.get_engine(),
        "placement": placement_database.get_placement_engine(),
    }
    return {name: each.raw_connection().driver_connection for name, each in engines.items()}


def _read(cloud, data):
    """The records, and a server that has them."""
    server = sqlite3.connect(":memory:", isolation_level=None)
    for name, each in data.items():
        server.execute(f"ATTACH ':memory:' AS {name}")
        server.deserialize(each, name=name)

    async def rows(table, columns, condition):
        return server.execute(
            f"SELECT {columns.replace(records.RECENT, '0')} FROM {'.'.join(table)} WHERE {condition}"
        ).fetchall()

    found = finished(records.read({each: SimpleNamespace(rows=rows) for each in records.TABLES if each[0] in data}))
    attachments = {id_: records.Attachment(it.server, it.volume_id, it.status) for id_, it in cloud.cinder.rows.items()}
    in_cinder = {id_: records.Volume("", status) for id_, status in cloud.cinder.states.items()}
    return replace(found, volumes=in_cinder, cinder_attachments=attachments), server


def _for_sqlite(statement):
    statement = re.sub(r"_utf8mb3 (x'\w*')", r"CAST(\1 AS TEXT)", statement).replace(" IF(", " IIF(")
    if not (found := JOINED.search(statement)):
        return statement
    table, alias, joins, values, condition = found.groups()
    others, conditions = zip(*(each.split(" ON ") for each in re.split(r"\s+JOIN ", joins)), strict=True)
    values = values.replace(f"{alias}.", "")
    return f"UPDATE {table} SET {values} FROM {', '.join(others)} WHERE {' AND '.join((*conditions, condition))}"
