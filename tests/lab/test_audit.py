"""The reference cloud: `audit` finds what differs from the records, and its commands solve that."""

import contextlib
import re
import shlex
import time

import pytest

from quorate.drill.server.first import HOST

from .conftest import Site, await_that
from .prometheus import alerts, prometheus
from .test_ceph_cloud import first
from .test_evacuation import Guest
from .test_server_safety import await_state
from .test_total_loss import openstack

COPY = "<domain type='qemu'><name>{}</name><uuid>{}</uuid><memory>32768</memory><os><type>hvm</type></os></domain>"


@contextlib.contextmanager
def second_copy(cloud: Site):
    """A domain with the first server's identity on the other node. It has no disk, so it damages none."""
    server = first(cloud)
    (other,) = {"cmp1", "cmp2"} - {server[HOST]}
    document = COPY.format(server["OS-EXT-SRV-ATTR:instance_name"], server["id"])
    cloud.on(other, "sh", "-c", 'echo "$1" | virsh create /dev/stdin', "sh", document)
    try:
        yield other
    finally:
        cloud.on(other, "virsh", "destroy", server["id"], check=False)


def commands(difference: dict) -> list[list[str]]:
    return [*map(shlex.split, re.findall("`(.*?)`", difference["text"]))]


def test_a_server_that_runs_twice_is_found(reference: Site) -> None:
    assert "Servers compared: 1. Differences: 0." in reference.quorate("audit").stdout
    with second_copy(reference) as other:
        assert "runs on cmp1 and cmp2" in reference.json("status", status=1)["missing"][0]
        (found,) = reference.json("audit", status=1)["differences"]
        assert f"Run on {other} at once" in found["text"]

        reference.on(other, "virsh", "suspend", found["id"])
        assert "runs on cmp1" not in str(reference.json("status", status=None)["missing"])
        reference.sql("ctl1", "UPDATE cinder.volumes SET size = size - 1 WHERE display_name = 'first'")
        kinds = [each["kind"] for each in reference.json("audit", status=1)["differences"]]
        reference.sql("ctl1", "UPDATE cinder.volumes SET size = size + 1 WHERE display_name = 'first'")
        assert kinds == ["leftover-copy", "larger-volume"]
        reference.on(other, *commands(found)[0])
        reference.quorate("audit")


@pytest.mark.long
def test_a_second_copy_raises_an_alert_within_a_minute(reference: Site, tmp_path) -> None:
    if "metrics_port" not in (text := reference.file.read_text()):
        reference.file.write_text(f"{text}metrics_port: 9664\n")
        reference.quorate("apply")
    with prometheus(reference, tmp_path) as query:
        await_that(lambda: len(query("quorate_hypervisor_up == 1")) == 2, "the metrics of both nodes")
        with second_copy(reference):
            began = time.monotonic()
            await_that(lambda: alerts(query, "firing") == [("QuorateServerRunsTwice", None)], "the alert", 60)
            print(f"The alert fires after {time.monotonic() - began:.0f} s")
        await_that(lambda: not alerts(query, ".*"), "its end")


@pytest.mark.long
def test_the_commands_repair_damaged_records(reference: Site) -> None:
    guest = Guest(reference)
    reference.sql(
        "ctl1",
        f"""UPDATE cinder.volume_attachment SET deleted = 1 WHERE instance_uuid = '{guest.id}';
        DELETE FROM placement.allocations WHERE consumer_id = '{guest.id}';
        DELETE FROM placement.consumers WHERE uuid = '{guest.id}';
        UPDATE neutron.ml2_port_bindings JOIN neutron.ports ON id = port_id
        SET host = '{guest.other}' WHERE device_id = '{guest.id}'""",
    )
    found = {each["kind"]: commands(each) for each in reference.json("audit", status=1)["differences"]}
    assert found.keys() == {"unknown-attachment", "missing-allocation", "misplaced-port"}
    reference.on("ctl1", *found["missing-allocation"][0])
    openstack(reference, *found["misplaced-port"][0][1:])

    openstack(reference, "server", "stop", "first")
    await_state(reference, "SHUTOFF")
    (_, *release), ask, (*refresh, _) = found["unknown-attachment"]
    openstack(reference, *release)
    connector = reference.on(guest.host, "sh", "-c", '"$@" 2>/dev/null', "sh", *ask)
    reference.on("ctl1", "sh", "-c", 'printf %s "$1" >/tmp/connector', "sh", connector)
    reference.on("ctl1", *refresh, "/tmp/connector")
    openstack(reference, "server", "start", "first")
    guest.assert_writes_again()
    reference.quorate("audit")
