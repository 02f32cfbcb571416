"""The API servers that can't check tokens after a restore, found in a real database."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from tests import mariadb

from quorate.cluster.loading import load
from quorate.design import work_out
from quorate.reconcile import restored_accounts

CLOUD = Path(__file__).parents[3] / "examples" / "cloud.yaml"
DESIGN = work_out(load(CLOUD.read_bytes(), CLOUD.name))
IN_USE, BEFORE = "keystone", "keystone_replaced_20270201_030000"


@pytest.fixture(scope="module")
def server() -> Iterator[mariadb.Server]:
    with mariadb.running() as running:
        for schema in (IN_USE, BEFORE):
            columns = "user_id VARCHAR(64), domain_id VARCHAR(64), name VARCHAR(255)"
            running.ask(f"CREATE DATABASE {schema}; CREATE TABLE {schema}.local_user ({columns})")
        yield running


@pytest.mark.parametrize(
    ("changed", "resources"),
    [
        ([], []),
        (["admin", "somebody"], []),
        (["glance", "nova"], ["image-api-clone", "compute-api-clone"]),
    ],
)
def test_only_services_with_another_account_restart(
    server: mariadb.Server, changed: list[str], resources: list[str]
) -> None:
    for schema in (IN_USE, BEFORE):
        names = ("admin", "somebody", *(account.name for account in DESIGN.accounts))
        ids = {name: f"{name}-{schema if name in changed else 1}" for name in names}
        rows = ", ".join(f"('{number}', 'default', '{name}')" for name, number in ids.items())
        server.ask(f"DELETE FROM {schema}.local_user; INSERT INTO {schema}.local_user VALUES {rows}")
    assert asyncio.run(restored_accounts.replaced(server, DESIGN, BEFORE)) == resources  # type: ignore[arg-type]
