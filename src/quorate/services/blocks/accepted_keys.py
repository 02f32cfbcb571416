"""Files with the values of a secret that a program accepts: the one in use, and during a rotation a second one.

Programs read these files on use. So they need no restart to trust a value, or to revoke it.
"""

from quorate.services.parts import File, Secret

FOLDER = "/etc/quorate/accepted/"


def both(secret: str) -> tuple[str | Secret, ...]:
    """A line for each value. Outside of a rotation they are the same."""
    return Secret(secret), "\n", Secret(f"other-{secret}")


def file(secret: str, group: str) -> File:
    """The file for a service."""
    return File(FOLDER + secret, both(secret), 0o640, group=group)
