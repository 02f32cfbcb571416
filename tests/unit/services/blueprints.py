"""The parts of a design that each OpenStack service adds."""

from quorate.cluster.keys.schema import APIS
from quorate.cluster.model import Cluster
from quorate.services import BLUEPRINTS
from quorate.services.parts import Clone, File, Part

ALL = tuple(APIS)


def part(name: str, cluster: Cluster) -> Part:
    return BLUEPRINTS[name](cluster.services.declared()[name], cluster)


def text(file: File) -> str:
    return "".join(piece if isinstance(piece, str) else f"<{piece.name}>" for piece in file.content)


def clones(of: Part) -> list[Clone]:
    return [
        resource
        for resource in of.resources
        if isinstance(resource, Clone) and resource.primitive.agent == "ocf:quorate:openstack-api"
    ]
