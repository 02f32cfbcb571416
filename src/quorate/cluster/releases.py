"""The releases of OpenStack, and where each is installed on a host.

No code compares versions. A service whose entry points, options or patches differ has a table with an entry for each
`Release`. So it fails at once on a release that it doesn't know.
"""

from dataclasses import dataclass

ENVIRONMENTS = "/opt/quorate/openstack"
SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"


@dataclass(frozen=True)
class Release:
    """A release, from Debian's packages or in a virtual environment beside them."""

    name: str
    environment: str = ""
    """The link to its virtual environment. Empty for Debian's packages."""

    @property
    def bin(self) -> str:
        """The folder with its programs."""
        return f"{self.environment or '/usr'}/bin"

    @property
    def python(self) -> str:
        """The interpreter that finds its code."""
        return f"{self.bin}/python3"

    @property
    def library(self) -> str:
        """The folder with its Python packages."""
        if self.environment:
            return f"{self.environment}/lib/python3.13/site-packages"
        return "/usr/lib/python3/dist-packages"

    @property
    def etc(self) -> str:
        """The folder with the configuration that its projects ship, such as `nova/api-paste.ini`."""
        return f"{self.environment}/etc"

    @property
    def helpers(self) -> str:
        """The folder with Quorate's files for its environment (`quorate.services.openstack.privileges`)."""
        return f"/usr/lib/quorate/openstack/{self.name}"

    @property
    def variables(self) -> tuple[str, ...]:
        """The environment variables, as `NAME=VALUE`, with which a process finds the programs of this release."""
        return (f"PATH={self.helpers}:{self.bin}:{SYSTEM_PATH}",) if self.environment else ()


EPOXY = Release("2025.1")
GAZPACHO = Release("2026.1", f"{ENVIRONMENTS}/2026.1")
RELEASES = {each.name: each for each in (EPOXY, GAZPACHO)}
"""By name, in the order of upgrades."""
DEFAULT = EPOXY
