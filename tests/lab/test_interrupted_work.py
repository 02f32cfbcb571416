"""The reference cloud loses hosts during the work on its server. tests/nova has a fault before each step."""

import os
import random
import subprocess
import time

import pytest

from quorate.drill.probes.block_storage import BLOCKS
from quorate.drill.server.first import HOST

from .conftest import EXAMPLES, Site, await_that, make_ready
from .test_ceph_cloud import first
from .test_evacuation import Guest
from .test_kernel_cloud import _get, _written
from .test_server_safety import await_state
from .test_total_loss import openstack

pytestmark = pytest.mark.long

WORK = ("restart", "resize", "snapshot", "attach")
CUTS = 15


@pytest.fixture
def guest(reference: Site) -> Guest:
    make_ready(reference)
    return Guest(reference)


def await_row(cloud: Site, condition: str) -> None:
    """On a controller, because some states last less than a second."""
    query = f"SELECT 1 FROM nova.instances WHERE display_name = 'first' AND deleted = 0 AND {condition}"
    cloud.on("ctl1", "sh", "-c", 'until [ "$(mariadb -Ne "$1")" ]; do sleep 0.05; done', "sh", query)


def assert_settled(guest: Guest) -> None:
    cloud = guest.cloud
    guest.written = max(guest.written, _written(cloud, guest.address))
    guest.assert_writes_again()
    cloud.await_ready(but="A failed action")
    await_that(lambda: not cloud.json("audit", status=None)["differences"], "an audit without differences", 90)
    unended = "SELECT COUNT(*) FROM nova.migrations WHERE deleted = 0 AND status IN ('interrupted', 'done')"
    await_that(lambda: cloud.sql("ctl1", unended) == "0", "the end of the move", 90)


def test_a_resize_is_undone_when_its_target_is_lost(reference: Site, guest: Guest) -> None:
    openstack(reference, "server", "migrate", "first")
    await_row(reference, f"host = '{guest.other}'")
    guest.machines.power_off(guest.other)
    guest.since = time.monotonic()
    assert first(reference)["status"] == "RESIZE"
    await_state(reference, "ACTIVE")
    assert first(reference)[HOST] == guest.host
    assert_settled(guest)


def test_a_resize_without_cinder_waits_and_is_finished(reference: Site, guest: Guest) -> None:
    rule = ("ipproto", "tcp", "dport", "8776", "prohibit")
    search = ("journalctl", "--unit=nova-compute", f"--since=@{time.time():.0f}", "--grep=A resize was interrupted")
    reference.on(guest.other, "ip", "rule", "add", *rule)
    try:
        openstack(reference, "server", "migrate", "first")
        await_that(lambda: guest.id in reference.on(guest.other, *search, check=False), "the interruption")
        assert first(reference)["status"] == "RESIZE"
    finally:
        reference.on(guest.other, "ip", "rule", "del", *rule)
    guest.since = time.monotonic()
    await_state(reference, "VERIFY_RESIZE")
    assert first(reference)[HOST] == guest.other
    openstack(reference, "server", "migration", "confirm", "first")
    await_state(reference, "ACTIVE")
    assert_settled(guest)


def test_a_live_migration_is_finished_when_its_source_is_lost_after_the_handover(reference: Site, guest: Guest) -> None:
    openstack(reference, "server", "migrate", "--live-migration", "first")
    reference.on(guest.other, "sh", "-c", f"until grep -qrs {guest.id} /etc/libvirt/qemu; do sleep 0.02; done")
    guest.machines.power_off(guest.host)
    guest.machines.power_on(guest.host)  # Nova alone would resume the server there
    process = reference.on(guest.other, "pgrep", "qemu-system")
    assert first(reference)[HOST] == guest.host
    await_state(reference, "ACTIVE")
    assert_settled(guest)
    assert (first(reference)[HOST], reference.on(guest.other, "pgrep", "qemu-system")) == (guest.other, process)
    assert guest.id not in reference.on(guest.host, "virsh", "list", "--all", "--uuid")


def begin(cloud: Site, work: str) -> subprocess.Popen:
    command = cloud.python("-m", "tests.lab.member", work)
    member = subprocess.Popen(command, cwd=EXAMPLES.parent, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    assert member.stdout.readline()
    return member


@pytest.mark.timeout(7200)
def test_random_power_cuts_during_the_work_of_a_member(reference: Site, guest: Guest) -> None:
    """The moments of the cuts are the subject of this test. $SEED chooses other ones."""
    chance, seconds = random.Random(int(os.environ.get("SEED", "1"))), {}
    reference.run("member", "prepare")
    reference.run("member", "tidy")
    for work in WORK:
        with begin(reference, work) as member:
            began = time.monotonic()
            assert not member.wait()
        seconds[work] = time.monotonic() - began
    oldest = guest.written
    for number in range(CUTS):
        guest, work = Guest(reference), WORK[number % len(WORK)]
        nodes = [guest.host, guest.host, guest.other if work == "resize" else guest.host]
        victim = chance.choice(nodes if number % 3 else ["ctl1", "ctl2", "ctl3"])
        with begin(reference, work) as member:
            time.sleep(delay := chance.uniform(0, seconds[work]))
            written = max(guest.written, _written(reference, guest.address) if work in WORK[2:] else 0)
            guest.machines.power_off(victim)
            cut = time.monotonic()
            if victim in nodes:  # a node without a server to move isn't fenced, so nothing else switches it on
                time.sleep(chance.choice([5, 45]))
                guest.machines.power_on(victim)
            make_ready(reference)
            member.kill()
        needed = reference.run("member", "tidy").strip()
        await_that(lambda: _written(reference, guest.address) > written, "the server writes again", 600)  # noqa: B023
        newest = _written(reference, guest.address)
        blocks = [each for each in map(int, _get(reference, f"{guest.address}{BLOCKS}").split()) if each >= oldest]
        assert {*blocks} >= {*range(max(oldest, newest - 3000), newest + 1)}, "a block is lost"
        assert len({*blocks}) == len(blocks), "two writers"
        found = reference.json("audit", status=None)
        assert not found["silent"]
        assert all("`" in each["text"] and each["kind"] != "server-runs-twice" for each in found["differences"])
        print(
            f"CUT {number + 1}: {victim}, {delay:.1f} s into {work} on {guest.host}; all ready after "
            f"{time.monotonic() - cut:.0f} s; the member needed: {needed or 'nothing'}; "
            f"differences: {[each['kind'] for each in found['differences']]}"
        )
