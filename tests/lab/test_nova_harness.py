"""The tests in `tests/nova` that CI runs only for 2025.1. They need no lab, but belong into the ledger."""

import subprocess

import pytest

from .ledger import ROOT


@pytest.mark.long
def test_all_patches_work_with_nova_of_2026() -> None:
    assert subprocess.call(["make", "--old-file=setup", "nova-2026.1", "ALL=1"], cwd=ROOT) == 0
