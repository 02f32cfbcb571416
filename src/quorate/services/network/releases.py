"""The options of Neutron that differ between releases."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from quorate.cluster.releases import EPOXY, GAZPACHO


@dataclass(frozen=True)
class Variant:
    """Neutron in one release."""

    metadata_agent: Mapping[str, str] = field(default_factory=dict)
    """For `[DEFAULT]` of the metadata agent."""


VARIANTS = {
    EPOXY: Variant(),
    # The most threads; each starts on demand. By default, all servers of a host would wait for one slow request.
    GAZPACHO: Variant(metadata_agent={"metadata_workers": "1024"}),
}
