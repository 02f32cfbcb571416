"""Heat's API as a WSGI application."""

from importlib import import_module

from quorate.node.patches.corrections import template_sources
from quorate.node.patches.targets import install

application = import_module("heat.api.openstack.wsgi").init_application()
install(template_sources)
