"""From the recorded answers of real nodes, through the exporter, to the alerts that promtool computes."""

import json
import re
import subprocess
from pathlib import Path

import pytest
from tests.unit.live import test_reading

from quorate.cluster.loading import load
from quorate.design import monitoring, work_out
from quorate.monitoring import prometheus
from quorate.node.health.conditions import Condition
from quorate.node.units import exporter

pytestmark = pytest.mark.needs("promtool")
CLUSTER = load(test_reading.FILE + b"metrics_port: 9664\n", "lab.yaml")
DESIGN = work_out(CLUSTER)


def scraped(recording):
    """The series of all nodes. The recorded clusters had no monitors of links and disks."""
    answers = json.loads((Path(test_reading.__file__).parent / "answers" / f"{recording}.json").read_text())
    series = {}
    for node, answer in answers.items():
        series[of("up", node)] = int("error" not in answer)
        if "error" not in answer:
            settings = json.loads(
                next(each for each in DESIGN.hosts[node].files if each.path == monitoring.SETTINGS).content[0]
            )
            del settings["instances"]["links"], settings["instances"]["database-backing-disk"]
            samples = list(exporter.samples(settings | {"units": {}, "folders": [], "certificates": []}, answer))
            subprocess.run(["promtool", "check", "metrics"], input=exporter.exposition(samples), text=True, check=True)
            series |= {of(f"quorate_{name}", node, **labels): int(value) for name, labels, value in samples}
    return series


def of(name, node="ctl1", /, **labels):
    return (
        name
        + "{"
        + ",".join(f'{k}="{v}"' for k, v in dict(labels, job="quorate", cluster="lab", node=node).items())
        + "}"
    )


def assert_fires(folder, series, alerts, minutes=20, survives=None):
    (folder / "alerts.yaml").write_text(prometheus.rules())
    firing = [{"labels": f'{{alertname="Quorate{name}"}}', "value": 1} for name in alerts.split()]
    expected = {'group by (alertname) (ALERTS{alertstate="firing"})': firing}
    if survives is not None:
        expected["sum(quorate:survives_failure)"] = [{"labels": "{}", "value": int(survives)}]
    values = {name: value if isinstance(value, str) else f"{value}+0" for name, value in series.items()}
    test = {
        "interval": "4m",
        "input_series": [{"series": name, "values": f"{value}x{minutes // 4}"} for name, value in values.items()],
        "promql_expr_test": [{"expr": k, "eval_time": f"{minutes}m", "exp_samples": v} for k, v in expected.items()],
    }
    (folder / "test.yaml").write_text(
        json.dumps({"rule_files": ["alerts.yaml"], "evaluation_interval": "4m", "tests": [test]})
    )
    subprocess.run(["promtool", "test", "rules", folder / "test.yaml"], check=True)


@pytest.mark.parametrize(
    ("recording", "minutes", "alerts"),
    [
        ("ready", 300, ""),
        ("standby", 20, ""),
        ("standby", 300, "LongMaintenance"),
        ("off", 20, "NodeLost"),
        ("pacemaker-stopped", 20, "NodeLost"),
        ("disabled", 20, "ResourceDown ResourceDegraded ReplicaBehind"),
    ],
)
def test_recorded_clusters(tmp_path, recording, minutes, alerts):
    assert_fires(tmp_path, scraped(recording), alerts, minutes, survives=recording == "ready")


def attempt(node, time, failed):
    return {
        of("quorate_backup_attempt_timestamp_seconds", node, task="database"): time,
        of("quorate_backup_failed", node, task="database"): failed,
    }


ONLINE = {of("quorate_member_online", "ctl2", member="ctl1"): 1, of("quorate_quorum", "ctl2"): 1}
BACKUP = {of("quorate_backup_success_timestamp_seconds", task="database"): 0}


def reported(problems=(), **unprotected):
    report = {"problems": problems, "servers": {"running": 2, "unprotected": unprotected, "fencing": {}}}
    return {of(f"quorate_{name}"): value for name, _, value in exporter._servers(report)}


def part(*states, kind="store"):
    """As each controller sees it."""
    return {
        of(f"quorate_{metric}", f"ctl{number}", **labels): int(value)
        for number, state in enumerate(states, 1)
        for metric, labels, value in exporter.of_parts([Condition(kind, "volumes", "ctl3", state)])
    }


LOST = {of("quorate_member_online", member="ctl3"): 0, of("quorate_member_in_service", member="ctl3"): 1}
USED, AVAILABLE = of("quorate_filesystem_used_bytes"), of("quorate_filesystem_available_bytes")


@pytest.mark.parametrize(
    ("series", "alerts"),
    [
        ({of("up"): 0}, "NoQuorum"),
        ({of("up"): 1, of("quorate_quorum"): 0}, "NoQuorum"),
        ({of("up"): 0, **ONLINE}, "ExporterDown"),
        ({of("quorate_fence_device_up", member="ctl1"): 0, **ONLINE}, "FenceDeviceDown"),
        ({of("quorate_link_up", member="ctl1"): 0, **ONLINE}, "LinkDown"),
        ({of("quorate_unit_active", "ctl2"): 0, **ONLINE}, "UnitDown"),
        ({of("quorate_galera_healthy"): 0}, "DatabaseDown ReplicaBehind"),
        ({of("quorate_replica_healthy"): 0}, "ReplicaBehind"),
        (attempt("ctl1", 2, 1) | attempt("ctl2", 1, 0), "BackupFailed"),
        (attempt("ctl1", 2, 1) | attempt("ctl2", 3, 0), ""),
        ({of("quorate_backup_interval_seconds"): 900, **BACKUP}, "BackupOld"),
        ({of("quorate_backup_interval_seconds"): 3600, **BACKUP}, ""),
        ({of("quorate_certificate_expiry_timestamp_seconds"): 29 * 86400}, "CertificateExpires"),
        ({of("quorate_certificate_expiry_timestamp_seconds"): 31 * 86400}, ""),
        (part("down", "down", "unknown"), "Outage"),
        (part("down", "healthy", "healthy"), ""),
        (part("degraded", "degraded"), "PartFailed"),
        (part("unknown", "unknown", kind="monitor"), "PartFailed"),
        (part("unknown", "unknown", kind="monitor") | LOST, "NodeLost"),
        ({of("quorate_store_used_bytes"): 90, of("quorate_store_available_bytes"): 10}, "StoreFills"),
        (reported(["cmp1 is silent"]), "ComputeNodeFailed"),
        ({of("quorate_hypervisor_up"): 0}, "HypervisorSilent"),
        (reported(a="no room"), "ServersUnprotected"),
        (reported(a="opted out"), ""),
        ({USED: 90, AVAILABLE: 10}, "FilesystemFills"),
        ({USED: 1, AVAILABLE: "5000-1"}, ""),
    ],
)
def test_single_conditions(tmp_path, series, alerts):
    assert_fires(tmp_path, series, alerts, 60)


@pytest.mark.parametrize(("days", "alerts"), [(25, "FilesystemFills"), (40, "")])
def test_a_trend_counts_after_two_days(tmp_path, days, alerts):
    assert_fires(tmp_path, {USED: 1, AVAILABLE: f"{days * 360}-1"}, alerts, 3000)


def test_prometheus_accepts_its_files_and_each_alert_has_its_page(tmp_path):
    (tmp_path / prometheus.RULES).write_text(prometheus.rules())
    (tmp_path / "prometheus.yml").write_text(prometheus.configuration(CLUSTER, DESIGN))
    subprocess.run(["promtool", "check", "config", tmp_path / "prometheus.yml"], check=True)
    headings = re.findall(r"^## (\w+)", (Path(__file__).parents[3] / "docs/alerts.md").read_text().lower(), re.M)
    assert re.findall(r"docs/alerts.md#(\w+)", prometheus.rules()) == headings


@pytest.mark.parametrize("port", [b"3306", b"40000"])
def test_an_unusable_port_is_refused(port):
    (problem,) = work_out(load(test_reading.FILE + b"metrics_port: " + port, "lab.yaml")).problems
    assert problem.path == ("metrics_port",)


@pytest.mark.parametrize(("first", "fires"), [("1x8", True), ("1 1 1 stale", False)], ids=["twice", "migration"])
def test_a_second_copy_of_a_server_raises_an_alert_within_a_minute(tmp_path, first, fires):
    """It begins just after the scrape at 15 s."""
    series = {of("quorate_server_running", "cmp1", server="s"): first}
    series[of("quorate_server_running", "cmp2", server="s")] = "_ _ 1x6"
    firing = [{"labels": "{}", "value": 1}] * fires
    check = {"expr": 'count(ALERTS{alertstate="firing"})', "eval_time": "60s", "exp_samples": firing}
    inputs = [{"series": name, "values": values} for name, values in series.items()]
    tests = [{"interval": "15s", "input_series": inputs, "promql_expr_test": [check]}]
    (tmp_path / "alerts.yaml").write_text(prometheus.rules())
    (tmp_path / "test.yaml").write_text(
        json.dumps({"rule_files": ["alerts.yaml"], "evaluation_interval": "5s", "tests": tests})
    )
    subprocess.run(["promtool", "test", "rules", tmp_path / "test.yaml"], check=True)
