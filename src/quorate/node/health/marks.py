"""The monitor's files in /run that other programs read. It imports nothing, because a resource agent loads it."""

NAME = "quorate-health"
FOLDER = f"/run/{NAME}"


def lost(name: str) -> str:
    """The file that exists while this controller gives up a resource. With `root` it gives up all."""
    return f"{FOLDER}/lost-{name}"
