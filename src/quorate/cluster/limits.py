"""The section `limits`: what clients outside the cloud may take of the APIs."""

from ipaddress import IPv4Network
from typing import Any

from pydantic import BaseModel, ConfigDict

from quorate.cluster import units


class Limits(BaseModel):
    """Each applies to one service. A source is an IP address, which may stand for a whole office."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    connections: int = 1500
    connections_per_source: int = 300
    logins_per_minute: int = 1200
    failed_logins_per_minute: int = 120
    body_size: int = 4 << 20
    """Bytes, except for images and objects."""
    exempt: tuple[IPv4Network, ...] = ()
    """Sources that count as the cloud's own hosts."""

    def spell(self) -> dict[str, Any]:
        """The keys that differ from their defaults, as in a cluster file."""
        spelled = self.model_dump(mode="json", exclude_defaults=True)
        return spelled | ({"body_size": units.write_size(self.body_size)} if "body_size" in spelled else {})
