"""The metadata API during a rotation of its shared secret. The requests use no socket."""

import hmac
import tempfile
from pathlib import Path
from unittest import mock

import webob
from nova.api.metadata.handler import MetadataRequestHandler as Handler

from nova import test
from quorate.node.patches.corrections import metadata_secrets
from quorate.node.patches.targets import install


class Secrets(test.NoDBTestCase):
    def accepted(self):
        def status(secret):
            headers = {"X-Instance-ID": "server", "X-Tenant-ID": "project"}
            headers["X-Instance-ID-Signature"] = hmac.digest(secret.encode(), b"server", "sha256").hex()
            return webob.Request.blank("/latest", headers=headers).get_response(Handler()).status_int

        statuses = {each: status(each) for each in ("own", "other", "")}
        self.assertLessEqual({*statuses.values()}, {403, 404})
        return [each for each, found in statuses.items() if found == 404]  # there is no such server

    def test_a_second_secret_counts_while_it_is_in_the_file(self):
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "accepted")
        self.enterContext(mock.patch.object(metadata_secrets, "ACCEPTED", file))
        self.enterContext(mock.patch.object(Handler, "_validate_shared_secret", Handler._validate_shared_secret))
        self.enterContext(mock.patch.object(Handler, "get_metadata_by_instance_id", return_value=None))
        self.flags(service_metadata_proxy=True, metadata_proxy_shared_secret="own", group="neutron")
        install(metadata_secrets)
        self.assertEqual(["own"], self.accepted())
        file.write_text("own\nother\n")
        self.assertEqual(["own", "other"], self.accepted())
        file.write_text("own\nown")
        self.assertEqual(["own"], self.accepted())
