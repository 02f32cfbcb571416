"""Cinder's API as a WSGI application, with its policy loaded before the first request.

Cinder itself loads the policy in the first request of each process, without a lock. Other threads find no rules in that
time, and their requests fail.
"""

from importlib import import_module

application = import_module("cinder.wsgi.api").application
import_module("cinder.policy").init()
