"""Recovery times: the steps with their sources, and the effect of settings on the sum."""

from pathlib import Path

import pytest

from quorate.cluster.loading import load
from quorate.cluster.model import Cluster
from quorate.design import work_out
from quorate.proof.budget import Budget, balancer_delay, budgets, with_dependencies
from quorate.proof.evidence import Documents, HostFile, designed, read
from quorate.proof.services import of_design

from .known import changed, cib, conf, host, more, three
from .mistakes.planting import device, prop


def all_budgets(documents: Documents, cluster: Cluster, objective: float | None = 30) -> tuple[Budget, ...]:
    evidence = read(documents)
    assert evidence.pacemaker
    (service,) = of_design(work_out(cluster), evidence.pacemaker)
    return budgets(evidence, service, objective)


def budget(documents: Documents, cluster: Cluster, failure: str = "node", objective: float | None = 30) -> Budget:
    return next(each for each in all_budgets(documents, cluster, objective) if each.failure == failure)


def test_a_node_that_dies(cluster: Cluster) -> None:
    found = budget(three(cluster), cluster)
    assert [part.name for part in found.parts] == [
        *("token time-out", "consensus time-out", "fencing"),
        *("promotion of database-drbd", "mount of database-filesystem", "start of database-mariadb"),
    ]
    assert [part.seconds for part in found.parts[:2]] == [1.0, 1.2]
    assert all("docs/measured.md" in part.source for part in found.parts[2:])
    assert found.is_met
    # The whole downtime was within these limits in the drills from which the steps come.
    assert 10.5 <= found.expected <= 13.5
    assert [part.limit for part in found.parts[2:]] == [85, 90, 60, 180]


def test_the_settings_of_2013(cluster: Cluster) -> None:
    documents = changed(three(cluster), conf("token: 1000", "token: 10000"), conf("    consensus: 1200\n", ""))
    found = budget(documents, cluster)
    assert found.expected == pytest.approx(budget(three(cluster), cluster).expected + 22 - 2.2)
    assert not found.is_met
    assert "consensus" in found.cheapest()
    assert budget(documents, cluster, objective=None).is_met


def test_a_refused_value_is_not_called_the_source(cluster: Cluster) -> None:
    """Corosync refuses a comment after a value. The number is meant all the same."""
    for text, expected, source in (("9000 # ms", 9, "token"), ("9s", 3, "token by default")):
        part = budget(changed(three(cluster), conf("token: 1000", f"token: {text}")), cluster).parts[0]
        assert part.seconds == pytest.approx(expected, abs=0.7)
        assert part.source == f"corosync.conf, {source}"


def test_half_of_a_random_fencing_delay_is_expected(cluster: Cluster) -> None:
    """`pcmk_delay_base` is always waited for."""
    for options, seconds, limit in (({"pcmk_delay_max": "20s"}, 10, 20), ({"pcmk_delay_base": "4s"}, 4, 4)):
        documents = changed(three(cluster), *(device(name, text) for name, text in options.items()))
        (part,) = [each for each in budget(documents, cluster).parts if each.name == "fencing delay"]
        assert (part.seconds, part.limit) == (seconds, limit)


def test_a_disk_that_hangs(cluster: Cluster) -> None:
    """The node is fenced after the limit. A longer limit bears longer stalls, and misses the objective."""
    found = budget(three(cluster), cluster, "disk")
    assert [part.name for part in found.parts][:3] == [
        "limit for a disk without progress",
        "monitor interval of database-backing-disk",
        "fencing",
    ]
    assert found.is_met
    patient = changed(
        three(cluster), cib(f'name="patience" value="{found.parts[0].seconds:g}"', 'name="patience" value="60"')
    )
    longer = budget(patient, cluster, "disk")
    assert longer.expected == pytest.approx(found.expected + 60 - found.parts[0].seconds)
    assert not longer.is_met
    assert "limit for a disk" in longer.cheapest()


def test_a_process_that_dies(cluster: Cluster) -> None:
    found = budget(three(cluster), cluster, "process")
    assert (found.parts[0].seconds, found.parts[0].limit) == (5, 20)
    slow = changed(three(cluster), cib('name="monitor" interval="5s"', 'name="monitor" interval="40s"'))
    assert not budget(slow, cluster, "process").is_met


def test_a_single_broker_takes_about_a_minute_to_start() -> None:
    """Drills of a broker on DRBD measured 57 s after a kill and 80 s after a power loss."""
    services = "{database: , messaging: {replicated_by: drbd}}"
    cluster = load(f"cluster: one\nnodes: [a, b, c]\nservices: {services}\n".encode(), "one.yaml")
    design = work_out(cluster)
    evidence = read(designed.documents(design, cluster))
    assert evidence.pacemaker
    (messaging,) = [each for each in of_design(design, evidence.pacemaker) if each.name == "messaging"]
    found = {each.failure: each for each in budgets(evidence, messaging, 30)}
    assert 50 < found["process"].expected < 80
    assert not found["process"].is_met
    assert not found["node"].is_met


def test_a_balancer_does_not_help_if_only_one_server_has_the_volume() -> None:
    """Drills that killed Glance measured 23 to 26 s."""
    file = Path(__file__).parents[3] / "examples/lab.yaml"
    text = file.read_text()
    shared = text.replace("image: #", "image: {store: {nfs: {export: 'nas:/images'}}} #")
    expected = {}
    for name, each in (("one", text), ("all", shared)):
        cluster = load(each.encode(), file.name)
        design = work_out(cluster)
        evidence = read(designed.documents(design, cluster))
        assert evidence.pacemaker
        (image,) = [service for service in of_design(design, evidence.pacemaker) if service.name == "image"]
        (process,) = [found for found in budgets(evidence, image, 60) if found.failure == "process"]
        expected[name] = process.expected
    assert 20 < expected["one"] < 26
    assert expected["all"] == 1.0


def test_a_lost_link_is_detected_late_and_without_fencing(cluster: Cluster) -> None:
    found = budget(three(cluster), cluster, "link")
    assert [(part.name, part.seconds) for part in found.parts[:3]] == [
        ("interval of the link monitor", 2),
        ("time-out of the link monitor", 1),
        ("dampening of the link monitors", 5),
    ]
    assert [part.name for part in found.parts[3:]] == [
        *("stop of database-mariadb", "unmount of database-filesystem", "demotion of database-drbd"),
        *("promotion of database-drbd", "mount of database-filesystem", "start of database-mariadb"),
    ]
    assert found.is_met
    damped = changed(three(cluster), cib('name="dampening" value="5"', 'name="dampening" value="20"'))
    assert not budget(damped, cluster, "link").is_met
    assert "dampening" in budget(damped, cluster, "link").cheapest()


def test_an_unmonitored_link_has_no_recovery_time(cluster: Cluster) -> None:
    deaf = changed(three(cluster), cib('type="links"', 'type="other"'))
    assert {each.failure for each in all_budgets(deaf, cluster)} == {"node", "process", "disk"}
    unruled = changed(three(cluster), cib('attribute="link-management"', 'attribute="other"'))
    assert {each.failure for each in all_budgets(unruled, cluster)} == {"node", "process", "disk"}


def test_a_dependent_service_is_down_as_long_as_its_dependency() -> None:
    cluster = load((Path(__file__).parents[3] / "examples/lab.yaml").read_bytes(), "lab.yaml")
    evidence = read(designed.documents(work_out(cluster), cluster))
    assert evidence.pacemaker
    services = of_design(work_out(cluster), evidence.pacemaker)
    own = [each for service in services for each in budgets(evidence, service, 60)]
    found = {(each.service, each.failure): each for each in with_dependencies(own, services)}
    assert found["identity", "node"].expected == found["database", "node"].expected
    assert found["identity", "link"].parts[0].seconds == found["database", "link"].expected, "its address moves later"
    assert "database" in found["identity", "link"].parts[0].name
    assert found["database", "link"].expected > found["database", "node"].expected
    first, *own_steps = found["image", "link"].parts
    assert first.seconds == found["database", "link"].expected, "images leave a node after the database"
    assert [part.name.split()[0] for part in own_steps] == ["unmount", "demotion", "promotion", "mount"]


def test_fencing_by_disk_or_watchdog_takes_its_own_time(cluster: Cluster) -> None:
    by_disk = more("resources", '<primitive id="sbd" class="stonith" type="external/sbd"/>')
    anchor = '<nvpair id="quorate-stonith-action"'
    waiting = cib(anchor, f'<nvpair id="waiting" name="stonith-watchdog-timeout" value="11s"/>{anchor}')
    for change, name, expected in ((by_disk, "msgwait", 10.0), (waiting, "watchdog", 11.0)):
        found = budget(changed(three(cluster), change), cluster)
        (part,) = [part for part in found.parts if name in part.name]
        assert part.seconds == expected
        assert "fencing" not in {part.name for part in found.parts}


def test_a_negative_time_for_watchdogs_is_twice_that_of_sbd(cluster: Cluster) -> None:
    documents = prop("stonith-watchdog-timeout", "-1")(three(cluster))
    settings = HostFile(0o644, "root", "x", "SBD_WATCHDOG_TIMEOUT=7\n")
    for known, expected in ((documents, 10.0), (host("ctl1", files={"/etc/default/sbd": settings})(documents), 14.0)):
        (part,) = [part for part in budget(known, cluster).parts if "watchdog" in part.name]
        assert part.seconds == expected


def test_a_delay_counts(cluster: Cluster) -> None:
    anchor = '<instance_attributes id="fence-ctl1-parameters">'
    delayed = changed(three(cluster), cib(anchor, anchor + '<nvpair id="d" name="pcmk_delay_base" value="15s"/>'))
    assert budget(delayed, cluster).expected == pytest.approx(budget(three(cluster), cluster).expected + 15)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("server a 1.2.3.4:80 check inter 2s fall 3", 6.0),
        ("server a 1.2.3.4:80 check inter 2000 fastinter 500ms fall 2", 2.5),
        ("server a 1.2.3.4:80 check inter 4s fastinter 500ms fall 2 observe layer4 on-error fastinter", 4.5),
        ("server a 1.2.3.4:80 check", 6.0),
        ("server a 1.2.3.4:80", 0.0),
    ],
)
def test_detection_time_of_a_balancer(text: str, expected: float) -> None:
    assert balancer_delay(text) == expected


def test_a_failed_request_can_bring_the_check_of_a_balancer_forward() -> None:
    text = "server a 1.2.3.4:80 check inter 4s fastinter 500ms fall 2"
    assert balancer_delay(text, has_requests=True) == 4.5
    assert balancer_delay(f"{text} observe layer4 on-error fastinter", has_requests=True) == 1.0
