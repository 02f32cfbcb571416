"""What differs in Nova between the releases. Its launchers choose eventlet in both, because the patches rely on it."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from quorate.cluster.releases import EPOXY, GAZPACHO
from quorate.services.blocks.own_settings import Default
from quorate.services.openstack import Settings


@dataclass(frozen=True)
class Variant:
    """Additions to its configuration."""

    default: Mapping[str, str] = field(default_factory=dict)
    """Options of `[DEFAULT]`."""
    sections: Settings = field(default_factory=dict)
    uwsgi: tuple[str, ...] = ()


VARIANTS = {
    EPOXY: Variant(),
    GAZPACHO: Variant(
        # A stopping program first finishes its calls. Then it would sleep for 160 s, and systemd would kill it.
        default={"manager_shutdown_timeout": Default("0"), "graceful_shutdown_timeout": Default("60")},
        sections={
            # The version of 2025.1. The next one only sends some calls through a second queue, which older nodes
            # don't read. With one queue, a returning node also gets its calls in their order.
            "upgrade_levels": {"compute": Default("6.4")},
            # It would compare each answer with a schema, only for a warning in the log.
            "api": {"response_validation": Default("ignore")},
        },
        # Otherwise the processes crash at each stop, while Python frees its objects.
        uwsgi=("skip-atexit-teardown = true",),
    ),
}
