"""Failed, old and unverified backups, in `status` and then in `check`."""

import dataclasses
import os
import time

import pytest
from tests.unit.backup.test_remotes import site

from quorate.backup import attempts, records
from quorate.backup import warnings as backup_warnings
from quorate.cluster.loading import read
from quorate.errors import HostError
from quorate.live import interpret
from quorate.live.state import Backups
from quorate.proof.site_findings import findings


def status(opened, reachable=True, **results):
    state = interpret({}, opened.design)
    nodes = {name: dataclasses.replace(node, reachable=reachable) for name, node in state.nodes.items()}
    known = {name: {"a": result} for name, result in results.items()}
    return " ".join(backup_warnings.of_running(opened, dataclasses.replace(state, nodes=nodes, **known)))


def check(opened):
    file = read(opened.path.read_bytes(), "small.yaml")
    return {each.code: each.what for each in findings(file, "", *backup_warnings.recorded(file.cluster, opened.folder))}


def test_the_results_of_a_schedule(tmp_path):
    opened = site(tmp_path, "to: 's3://bucket', every: 6h")
    os.utime(opened.secrets.path("backup-key"), (0, 0))
    good, bad = Backups(time.time(), time.time(), ""), Backups(0, time.time(), "no space")
    assert "verification of a backup has failed on a: no space" in status(opened, backups=good, verifications=bad)
    assert check(opened).keys() == {"backup-failing", "backup-unverified"}
    assert "new images has failed on a" in status(opened, backups=good, verifications=good, image_copies=bad)
    assert "no space" in check(opened)["backup-failing"]
    late = dataclasses.replace(good, latest=time.time() - 3 * 3600)
    assert "The images of the last 3 h" in status(opened, backups=good, image_copies=late)
    assert status(opened, backups=good).startswith("The backups lack the current cluster file")
    assert check(opened) == {}
    status(opened, reachable=False)
    assert check(opened) == {}, "hosts that are unreachable say nothing about their backups"


def test_the_results_without_a_schedule(tmp_path):
    opened = site(tmp_path, "to: /srv/backup")
    with pytest.raises(HostError), attempts.recorded(opened.folder):
        raise HostError("no space")
    assert "no space. `quorate backup` makes a new one." in status(opened)
    assert "no space" in check(opened)["backup-failing"]
    records.write(opened.folder / attempts.OWN, time.time() - 9.5 * 86400, "")
    assert check(opened) == {"backup-failing": "the latest backup is 9 days old"}
    with attempts.recorded(opened.folder):
        pass
    assert (status(opened), check(opened)) == ("", {})
