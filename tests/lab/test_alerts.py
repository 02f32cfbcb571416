"""The alerts of a real Prometheus. test_day_two has that of a lost node."""

import pytest

from quorate.lab import Lab
from quorate.services.blocks import backup_schedule

from .conftest import await_that, lab
from .prometheus import alerts, prometheus
from .test_backup import permit

pytestmark = [pytest.mark.long, pytest.mark.timeout(1800)]

VAULT = "10.20.0.13"
CLUSTER = f"""\
cluster: watched
nodes: [ctl1, ctl2, ctl3]
metrics_port: 9664
services:
  database:
    replicated_by: galera
    backup: {{to: "ssh://root@{VAULT}/srv/backup", every: 15min}}
"""


def test_a_dead_bmc_and_a_failed_backup_each_raise_one_alert(tmp_path):
    (example := tmp_path / "example.yaml").write_text(CLUSTER)
    for site in lab(tmp_path / "watched.yaml", example, "--nodes", "containers"):
        site.quorate("init")
        permit(site, "ctl3", VAULT)
        site.on("ctl3", "touch", "/srv/backup")  # no folder
        site.quorate("apply")
        with prometheus(site, tmp_path) as query:
            await_that(lambda: alerts(query, "firing") == [("QuorateBackupFailed", None)], "the backup's alert", 600)
            Lab(site.state / "lab").break_bmc("ctl2", "dead")
            site.on("ctl3", "rm", "/srv/backup")
            for node in ("ctl1", "ctl2", "ctl3"):
                site.on(node, "rm", "--force", backup_schedule.RESULT)  # ends the pause after a failure
                site.on(node, "systemctl", "start", backup_schedule.SERVICE)
            await_that(lambda: alerts(query, "firing") == [("QuorateFenceDeviceDown", "ctl2")], "the BMC's alert", 400)
            assert query('quorate_backup_success_timestamp_seconds{task="database"} > 0')
