"""A cloud with three compute nodes, Quorate's patches, and its recovery of dead nodes. Time passes only in `run`."""

import contextlib
import io
import logging
import sys
import threading
import types
import warnings
from concurrent.futures import Future
from datetime import UTC, datetime
from pathlib import Path
from unittest import mock

import fixtures
import futurist
from nova.api import auth
from nova.compute.power_state import RUNNING
from nova.scheduler.client import report
from nova.tests import fixtures as fakes
from nova.tests.functional import fixtures as placement
from nova.tests.functional.api.client import OpenStackApiException, TestOpenStackClient
from oslo_utils import timeutils

from nova import conf, context, objects, service, test
from quorate.cluster.releases import RELEASES
from quorate.node.evacuation import nova as client
from quorate.node.evacuation import recovery, stages
from quorate.node.interrupted import in_nova, lost_answers, rounds
from quorate.node.patches.corrections import apparmor, paused_servers
from quorate.node.patches.safety import (
    compute_record,
    evacuation_records,
    evacuation_target,
    failed_cells,
    fenced_nodes,
    shared_disks,
    stale_calls,
)
from quorate.node.patches.savings import server_lists, unused_allocations
from quorate.node.patches.targets import install, release
from quorate.node.shared.cloud import VERSIONS, Rejected
from quorate.node.shared.errors import Failed
from quorate.node.shared.pings import Pings
from quorate.services.compute.releases import VARIANTS

from .cinder import Cinder
from .hypervisor import Hypervisor
from .machines import CONTROLLER, Machines

NODES = ("cmp1", "cmp2", "cmp3")
IMAGE = "155d900f-4e14-4e4c-a73d-069cbf4541e6"
TICK = 10
"""Seconds."""

sys.modules["libvirt"] = types.SimpleNamespace(libvirtError=OSError)
with mock.patch("nova.virt.libvirt.driver.LibvirtDriver", Hypervisor):
    install(shared_disks, apparmor)
install(evacuation_records, fenced_nodes, compute_record, evacuation_target, failed_cells, paused_servers, rounds)
install(lost_answers, server_lists, unused_allocations)


class Apis:
    """Replaces `quorate.node.shared.cloud.Cloud`, because the harness has neither TLS nor Keystone."""

    urls, token = ("compute", "placement"), "any"

    def __init__(self, cloud, user):
        self._cloud = cloud
        self._api = TestOpenStackClient(user, cloud.apis.base_url, fakes.PROJECT_ID, ["reader", "member", "admin"])

    def ask(self, service, method, path, body=None, version=""):
        if service == "placement":
            answer = self._cloud.placement.get(path, version=version)
            if answer.status != 200:
                raise Rejected(str(answer.body), answer.status)
            return answer.headers, answer.body
        self._api.microversion = version or VERSIONS[service]
        send = getattr(self._api, f"api_{method.lower()}")
        try:
            with self._cloud.machines.running(CONTROLLER):
                answer = send(path.removeprefix("/v2.1"), *([] if body is None else [body]))
                return answer.headers, answer.body
        except OpenStackApiException as error:
            raise Rejected(str(error), error.response.status_code) from None
        raise Failed("compute doesn't answer")


class Cloud(test.TestCase):
    """`server` runs on cmp1, with a port."""

    has_ceph = True

    def setUp(self):
        super().setUp()
        logging.disable(logging.CRITICAL)
        warnings.simplefilter("ignore")  # the harness turns them into errors
        self.root, self.machines = Path(self.useFixture(fixtures.TempDir()).path), Machines(self._switch_to)
        (self.root / "ceph").mkdir()
        self._replace_the_outside()
        self.hypervisors = {name: Hypervisor(name, self) for name in NODES}
        self.managers, self.written, self.wrong, self.broken = {}, {}, [], set()
        """`written` has the acknowledged writes by server. `broken` has the nodes that can't be switched on."""
        self.services = {each: self._start(each, CONTROLLER) for each in ("conductor", "scheduler")}
        for name, hypervisor in self.hypervisors.items():
            hypervisor.has_ceph = self.has_ceph
            objects.HostMapping(context.get_context(), host=name, cell_mapping=self.cell_mappings["cell1"]).create()
            self._start_compute(name)
        self.users = Apis(self, "admin")
        with mock.patch.object(client, "Cloud", return_value=Apis(self, stages.ACCOUNT[0])):
            self.nova = client.Nova({}, "")
        self.pings, self.said = Pings(dict.fromkeys(NODES, ())), []
        self.restart_daemon()
        self.server = self.create(networks=[{"port": self.neutron.port_1["id"]}])
        self.run_for(TICK)
        logging.disable(logging.INFO)

    def create(self, host="cmp1", networks="none", **hints):
        wanted = {"name": "web", "imageRef": IMAGE, "flavorRef": "1", "networks": networks, "host": host}
        server = self.ask("POST", "servers", {"server": wanted, "os:scheduler_hints": hints})["server"]["id"]
        self.written[server] = ""
        self.machines.deliver()
        return server

    def ask(self, method, path, body=None):
        return self.users.ask("compute", method, f"/{path}", body, "2.93")[1]

    def act(self, action, **options):
        """Returns when no message is left."""
        if action == "revertResize":  # it is meant to lose the writes since the resize
            self.written.pop(self.server, None)
        self.ask("POST", f"servers/{self.server}/action", {action: options or None})
        self.machines.deliver()

    def attach(self, volume):
        self.ask("POST", f"servers/{self.server}/os-volume_attachments", {"volumeAttachment": {"volumeId": volume}})
        self.machines.deliver()

    def detach(self, volume):
        self.ask("DELETE", f"servers/{self.server}/os-volume_attachments/{volume}")
        self.machines.deliver()

    def record(self, server=None):
        return objects.Instance.get_by_uuid(context.get_admin_context(), server or self.server)

    def domains(self):
        """The nodes whose hypervisor has the server."""
        return [name for name, each in self.hypervisors.items() if self.server in each.instances]

    def kill(self, name):
        """Only the program. systemd starts it again."""
        self.machines.kill(name)
        self.managers.pop(name, None)

    def cut_power(self, name):
        self.kill(name)
        self.hypervisors[name].cut_power()

    def power_on(self, name):
        self.hypervisors[name].has_power = True

    def fence(self, name):
        self.cut_power(name)
        self.nova.set_stage(self.nova.services()[name], stages.FENCED)

    def restart_daemon(self):
        self.daemon = recovery.Recovery({"after": 10, "at_most": 1}, self.nova, self.pings, self._switch)

    def run_for(self, seconds, tick=TICK):
        for _ in range(0, seconds, tick):
            timeutils.advance_time_seconds(tick)
            self._run_nodes()
            self._run_daemon(tick)
            self.machines.deliver()
            self.look_at_domains()
            assert not self.wrong, self.wrong

    def run_until(self, condition, seconds=600):
        """At most for a minute and these seconds. The first ticks are short, for the steps of a recovery."""
        for tick in (*[TICK] * 6, *[100] * (seconds // 100)):
            if condition():
                return
            self.run_for(tick, tick)

    def look_at_domains(self):
        """Lets each running guest check its disk, and write to it."""
        running = [(name, it) for name, each in self.hypervisors.items() for it in each.instances.values()]
        running = [(name, it) for name, it in running if it.state == RUNNING]
        for name, domain in running:
            if [other for other, it in running if it.uuid == domain.uuid][1:]:
                self.wrong.append(f"a second copy runs on {name}")
            if not domain.disk.exists() or not domain.disk.read_text().startswith(self.written.get(domain.uuid, "")):
                self.wrong.append(f"acknowledged writes are lost on {name}")
            else:
                domain.disk.write_text(text := f"{domain.disk.read_text()}{name} ")
                if domain.uuid in self.written:
                    self.written[domain.uuid] = text

    @contextlib.contextmanager
    def failing(self, query):
        """Lets a function of Nova's database layer fail."""
        with mock.patch(f"nova.db.main.api.{query}", side_effect=OSError):
            yield

    def _run_nodes(self):
        for name, hypervisor in self.hypervisors.items():
            hypervisor.finish_incoming()
            if hypervisor.has_power and name not in self.managers:
                self._start_compute(name)
        self.machines.deliver()
        for name in [*self.managers]:
            report = objects.Service.get_by_compute_host(context.get_admin_context(), name)
            report.report_count += 1
            report.save()
        for name in [*self.managers]:
            with self.machines.running(name), rounds._logged():
                rounds.look(self.managers[name], in_nova.own_context(), is_thorough=True)

    def _run_daemon(self, seconds):
        for name, hypervisor in self.hypervisors.items():
            self.pings.missed[name] = 0 if hypervisor.has_power else self.pings.missed[name] + seconds
            self.pings.seen.add(name)
        with contextlib.suppress(Failed):
            self.said = self.daemon.round()
            while self.daemon.is_busy:
                self.said = self.daemon.round()

    def _switch(self, name, action):
        if action == "off":
            self.cut_power(name)
        elif name not in self.broken:
            self.power_on(name)
        (result := Future()).set_result("")
        return result

    def _start_compute(self, name):
        with (
            mock.patch("nova.virt.driver.load_compute_driver", return_value=self.hypervisors[name]),
            contextlib.suppress(OSError),  # a failed query; systemd tries again
            self.machines.running(name),
        ):
            manager = self._start("compute", name).manager
            manager._live_migration_executor = self.machines
            manager._long_task_executor = futurist.SynchronousExecutor()
            self.managers[name] = manager

    def _start(self, kind, host):
        started = service.Service.create(host=host, binary=f"nova-{kind}")
        started.start()
        return started

    def _spawn_on(self, executor, *arguments, **options):
        """Only live migrations and long tasks use their executors."""
        own = (self.machines, *(each._long_task_executor for each in self.managers.values()))
        return (executor if executor in own else futurist.SynchronousExecutor()).submit(*arguments, **options)

    def _give_up(self, _seconds):
        """A program can't wait here, so it ends, and starts again in the next tick."""
        self.kill(self.machines.active)
        self.machines.step("sleep")

    def _switch_to(self, name):
        if name in NODES and name != conf.CONF.host:
            self.flags(host=name, instances_path=str(self.root / name))

    def _replace_the_outside(self):
        self.flags(api_paste_config=f"{sys.prefix}/etc/nova/api-paste.ini", group="wsgi")
        self.flags(driver=["noop"], group="oslo_messaging_notifications")
        self.flags(resume_guests_state_on_host_boot=True, report_interval=0, service_down_time=60)
        self.flags(track_instance_changes=False, group="filter_scheduler")
        # The nodes here read only the queue of 2025.1, so moves fail without the pinned version.
        for section, options in VARIANTS[RELEASES[release()]].sections.items():
            self.flags(**options, group=section)
        self.useFixture(test.TimeOverride(datetime(2030, 1, 1)))
        self.neutron, self.glance = (
            self.useFixture(fakes.NeutronFixture(self)),
            self.useFixture(fakes.GlanceFixture(self)),
        )
        self.cinder, self.placement = Cinder(self.machines), self.useFixture(placement.PlacementFixture()).api
        for each in (fakes.RealPolicyFixture(), fakes.AllServicesCurrent(), fakes.SpawnIsSynchronousFixture()):
            self.useFixture(each)
        self.useFixture(fixtures.MonkeyPatch("nova.utils.spawn_on", self._spawn_on))
        self.apis = self.useFixture(fakes.OSAPIFixture(api_version="v2.1"))
        clock = types.SimpleNamespace(time=_now, monotonic=_now, sleep=self._give_up)
        create_context, create_image = auth.NovaKeystoneContext._create_context, self.glance.create

        def with_names(_self, environment, **options):
            found = create_context(environment, **options)
            found.is_admin, found.user_name, found.project_name = True, found.user_id, stages.ACCOUNT[1]
            return found

        def list_images(_self, _context, filters, **_):
            every = reversed(self.glance.images.values())
            return [
                each for each in every if each.get("properties", {}).get("instance_uuid") == filters["instance_uuid"]
            ]

        step = self.machines.as_step
        replaced = {
            "nova.api.auth.NovaKeystoneContext._create_context": with_names,
            "nova.image.glance.API.get_all": list_images,
            "nova.image.glance.API.create": step(lambda _, *own: create_image(own[0], own[1] | {"status": "queued"})),
            "nova.volume.cinder.cinderclient": lambda *_, **__: self.cinder,
            "nova.volume.cinder.is_microversion_supported": lambda *_: None,
            "oslo_concurrency.lockutils.internal_lock": lambda *_, **__: threading.Semaphore(),  # each node has its own
            "oslo_messaging._drivers.impl_fake.FakeDriver.send": staticmethod(self.machines.send),
            "oslo_messaging.rpc.server.RPCServer.start": lambda server: self.machines.listen(server),
            "quorate.node.evacuation.recovery.sys": types.SimpleNamespace(stderr=io.StringIO()),
            "quorate.node.patches.safety.evacuation_target._start_helpers": lambda: None,  # they need sudo
            **{f"{each.__name__}.time": clock for each in (client, recovery, fenced_nodes, evacuation_target)},
        }
        for path, value in replaced.items():
            self.useFixture(fixtures.MockPatch(path, value))
        for owner, names in (
            (objects.Instance, "save"),
            (objects.Migration, "save create"),
            (objects.BlockDeviceMapping, "save destroy"),
            (report.SchedulerReportClient, "move_allocations delete_allocation_for_instance"),
        ):
            for name in names.split():
                self.useFixture(fixtures.MockPatchObject(owner, name, step(getattr(owner, name))))
        install(stale_calls)  # the harness has replaced the function that it wraps


def _now():
    return timeutils.utcnow().replace(tzinfo=UTC).timestamp()
