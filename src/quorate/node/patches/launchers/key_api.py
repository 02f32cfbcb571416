"""Barbican as a WSGI application, with its own release's pipelines, and its policy loaded before the first request.

Its entry point always reads the file of Debian's package. With that one, the answers of 2026.1 have no request ID.
Barbican itself loads the policy without a lock, like Cinder (`volume_api`).
"""

import os
from importlib import import_module

import_module("barbican.api.app")  # reads the configuration, which the filters need
application = import_module("paste.deploy").loadapp(f"config:{os.environ['QUORATE_PASTE']}")
import_module("barbican.common.policy").init()
