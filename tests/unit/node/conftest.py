"""Fixtures for several tests of node programs."""

from pathlib import Path

import pytest
from tests.mariadb import new_data

pytest.register_assert_rewrite(f"{__package__}.agents")


@pytest.fixture(scope="session")
def empty_database(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A data directory as MariaDB makes it; copied for each test, as making it takes the longest."""
    return new_data(tmp_path_factory.mktemp("mariadb") / "data", "--innodb-log-file-size=4M", "--skip-test-db")
