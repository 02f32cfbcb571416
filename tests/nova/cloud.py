"""A cloud with three compute nodes, and Quorate's client of its APIs."""

import contextlib
import sys
import warnings
from unittest import mock

import fixtures
from nova.tests.functional import integrated_helpers
from nova.tests.functional.api.client import OpenStackApiException

from quorate.node.evacuation import stages
from quorate.node.evacuation.nova import HOST, Nova
from quorate.node.patches import (
    evacuation_records,
    evacuation_target,
    failed_cells,
    fenced_nodes,
    paused_servers,
    stale_calls,
)
from quorate.node.shared.cloud import VERSIONS, Rejected

evacuation_records.guard_claims()
evacuation_target.install()
failed_cells.install()
fenced_nodes.guard_evacuation()
paused_servers.install()


class Apis:
    """Replaces `quorate.node.shared.cloud.Cloud`, because the harness has neither TLS nor Keystone."""

    urls, token = ("compute", "placement"), "any"

    def __init__(self, api):
        self._api = api

    def ask(self, service, method, path, body=None, version=""):
        with mock.patch.object(self._api, "microversion", version or VERSIONS[service]):
            send = {"GET": self._api.api_get, "POST": self._api.api_post, "PUT": self._api.api_put}[method]
            try:
                answer = send(path.removeprefix("/v2.1"), *([] if body is None else [body]))
            except OpenStackApiException as error:
                raise Rejected(str(error), error.response.status_code) from None
        return answer.headers, answer.body


class Cloud(integrated_helpers.ProviderUsageBaseTestCase):
    """`server` runs on cmp1."""

    compute_driver = "fake.MediumFakeDriver"
    CAST_AS_CALL = False

    def setUp(self):
        self.flags(api_paste_config=f"{sys.prefix}/etc/nova/api-paste.ini", group="wsgi")
        super().setUp()
        # The harness turns warnings into errors. Nova causes this one when it saves a deleted server.
        warnings.filterwarnings("ignore", "Multiple rows returned with uselist=False")
        stale_calls.install()  # the harness has replaced the function that it wraps
        self.useFixture(fixtures.MockPatchObject(evacuation_target, "_start_helpers"))  # they need sudo
        for name in ("cmp1", "cmp2", "cmp3"):
            self._start_compute(name)
        self.server = self._create_server(host="cmp1", networks="none")
        with mock.patch("quorate.node.evacuation.nova.Cloud", return_value=Apis(self.api)):
            self.nova = Nova({}, "")

    def domains(self):
        """The nodes whose hypervisor has the server."""
        return [name for name, each in self.computes.items() if self.server["id"] in each.driver.instances]

    def host(self):
        return self.api.get_server(self.server["id"])[HOST]

    def cut_power(self, name):
        """Messages for the node wait in its queue."""
        self.computes[name].stop()

    def fence(self, name):
        self.cut_power(name)
        self.nova.set_stage(self.nova.services()[name], stages.FENCED)

    def power_on(self, name):
        self.computes[name] = self.restart_compute_service(self.computes[name])

    def await_that(self, condition):
        self._wait_for_assert(lambda: self.assertTrue(condition()), max_retries=100, sleep=0.05)

    @contextlib.contextmanager
    def failing(self, query):
        """Lets a function of Nova's database layer fail."""
        with mock.patch(f"nova.db.main.api.{query}", side_effect=OSError("the connection is lost")):
            yield
