"""Nova's modules, context and clock. Nothing is imported early, because Nova must first prepare eventlet."""

from datetime import datetime, timedelta
from importlib import import_module
from typing import Any

IDLE_LIMIT = timedelta(seconds=180)
"""Work without a change for so long is interrupted, unless a node executes it. The scheduler needs less."""


def objects() -> Any:
    """The classes of its records."""
    return import_module("nova.objects")


def errors() -> Any:
    """Its exceptions."""
    return import_module("nova.exception")


def log() -> Any:
    """The log of nova-compute."""
    return import_module("oslo_log.log").getLogger("nova-compute")


def own_context() -> Any:
    """A context with Nova's account. Nova's usual one for its own work has no login for Glance or Barbican."""
    context, options = import_module("nova.context").get_admin_context(), import_module("nova.conf").CONF
    login = import_module("keystoneauth1.loading").load_auth_from_conf_options(options, "service_user")
    context.user_auth_plugin = login
    return context


def now() -> datetime:
    """In UTC, without a zone."""
    moment: datetime = import_module("oslo_utils.timeutils").utcnow()
    return moment


def last_change(*records: Any) -> datetime:
    """In UTC, without a zone."""
    moment: datetime = max(each.updated_at or each.created_at for each in records)
    return moment.replace(tzinfo=None)


def is_abandoned(changed: datetime, *starts: datetime) -> bool:
    """Whether work is too old, or older than one of the programs that should execute it."""
    return changed < max((now() - IDLE_LIMIT, *starts))
