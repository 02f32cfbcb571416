"""Fixtures for several tests of node programs."""

import subprocess
from pathlib import Path

import pytest
from tests.programs import need

pytest.register_assert_rewrite(f"{__package__}.agents")


@pytest.fixture(scope="session")
def empty_database(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A data directory as MariaDB makes it; copied for each test, as making it takes the longest."""
    need("mariadb-install-db", "mariadbd", "mariadb")
    folder = tmp_path_factory.mktemp("mariadb") / "data"
    subprocess.run(
        [
            "mariadb-install-db",
            "--no-defaults",
            f"--datadir={folder}",
            "--innodb-log-file-size=4M",
            "--skip-test-db",
            "--auth-root-authentication-method=normal",  # by default only the system's root may log in as root
        ],
        check=True,
        capture_output=True,
        timeout=600,
    )
    return folder
