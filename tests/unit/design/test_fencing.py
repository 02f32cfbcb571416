"""The time-outs of the fence agent and of Pacemaker fit together."""

from quorate.cluster.loading import load, read
from quorate.cluster.model import Cluster
from quorate.cluster.text import writing
from quorate.design import corosync as design_corosync
from quorate.design import work_out
from quorate.proof.evidence import corosync
from quorate.proof.evidence.documents import Text
from quorate.services.parts import Primitive


def test_a_slow_bmc_has_enough_time(cluster: Cluster) -> None:
    """The agent checks `power_timeout` times for "off", a second apart. Each check takes up to two seconds.

    Under Pacemaker the agent has a limit only with `disable_timeout`.
    """
    devices = [each for each in work_out(cluster).resources if isinstance(each, Primitive) and "stonith" in each.agent]
    assert len(devices) == 3
    for device in devices:
        checks = int(device.parameters["power_timeout"])
        wait = int(device.parameters["power_wait"])
        assert checks >= 20, "also the time limit of each call of ipmitool, and a BMC may take more than ten seconds"
        assert wait >= 2, "a BMC may report the old state for a moment"
        assert device.parameters["disable_timeout"] == "false"
        assert wait + checks * (1 + 2) < int(device.parameters["pcmk_reboot_timeout"])
        assert wait + checks * (1 + 2) < int(device.parameters["pcmk_off_timeout"])


def test_a_node_has_time_outs_of_its_own() -> None:
    text = (
        b"cluster: lab\ntoken: 1500ms\nnodes: {a: {bmc: {timeout: 30s, wait: 0s}}, b: , c: }\nservices: {database: }\n"
    )
    loaded = read(text, "c.yaml")
    assert load(writing.write(loaded.cluster, loaded.origins).encode(), "c.yaml") == loaded.cluster
    slow, other, _ = (
        each.parameters for each in work_out(loaded.cluster).resources if getattr(each, "id", "").startswith("fence-")
    )
    assert (slow["power_timeout"], slow["power_wait"]) == ("30", "0")
    assert int(slow["pcmk_reboot_timeout"]) > int(other["pcmk_reboot_timeout"])
    conf = corosync.read(Text("corosync.conf", design_corosync.conf(loaded.cluster)))
    assert (conf.token, conf.consensus) == (1.5, 1.8)


def test_the_fence_device_uses_the_cipher_of_the_cluster_file() -> None:
    loaded = read(b"cluster: lab\nnodes: {a: {bmc: {cipher: 3}}, b: , c: }\nservices: {database: }\n", "c.yaml")
    cluster = loaded.cluster
    assert load(writing.write(cluster, loaded.origins).encode(), "c.yaml") == cluster
    devices = [each for each in work_out(cluster).resources if isinstance(each, Primitive) and "stonith" in each.agent]
    assert [device.parameters.get("cipher") for device in devices] == ["3", None, None]
