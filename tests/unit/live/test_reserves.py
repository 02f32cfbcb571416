"""Warnings about space and certificates."""

from datetime import UTC, datetime

import pytest
from cryptography import x509

from quorate.credentials import internal
from quorate.live.reserves import warnings
from quorate.node.inspection import reserves

DAY = 86400


@pytest.mark.parametrize("year", [2030, 2049, 2060])  # from 2050 on, a certificate has another format for times
def test_a_certificate_is_named_a_month_ahead(tmp_path, cluster, year):
    internal.authority(tmp_path, cluster, datetime(year, 1, 2, tzinfo=UTC)).settle()
    file = tmp_path / internal.FOLDER / "database.pem"
    end = x509.load_pem_x509_certificate(file.read_bytes()).not_valid_after_utc.timestamp()
    answers = {"ctl1": {"space": {}, "expiries": reserves.expiries([str(file), str(tmp_path / "missing")])}}
    assert answers["ctl1"]["expiries"] == {str(file): end}
    assert not list(warnings(answers, end - 31 * DAY))
    assert f"database.pem on ctl1 expires on {year + 2}" in next(warnings(answers, end - 29 * DAY))


def test_a_file_system_is_named_once_when_it_is_nearly_full(tmp_path):
    assert len(reserves.space([str(tmp_path), str(tmp_path.parent), str(tmp_path / "missing")])) == 1
    (found,) = warnings({"ctl1": {"space": {"/": (8, 2), "/var": (9 << 30, 1 << 30)}, "expiries": {}}}, 0)
    assert found.startswith("/var on ctl1 is 90 % full, with 1.0 GiB left.")
