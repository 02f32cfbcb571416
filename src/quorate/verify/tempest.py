"""Finds or installs Tempest.

It needs an older oslo.utils than OpenStack's clients do. So it gets a virtual environment of its own in the cache,
unless Quorate was installed with the extra `verify`, as on a machine without access to a package index.
"""

import hashlib
import subprocess
import sys
from importlib import metadata, resources
from pathlib import Path

from quorate.errors import QuorateError
from quorate.lab.cache import cached

VERSION = "43.0.0"
REQUIREMENTS = resources.files(__package__).joinpath("requirements.txt")
MEBIBYTES = 300


def python() -> Path:
    """An interpreter that has Tempest. The first call may download it. Raises QuorateError."""
    if any(each.version == VERSION for each in metadata.distributions(name="tempest")):
        return Path(sys.executable)
    identity = hashlib.sha256(REQUIREMENTS.read_bytes() + sys.version.encode()).hexdigest()[:16]
    return cached("tempest", identity, MEBIBYTES, _install) / "bin/python"


def _install(folder: Path) -> None:
    requirements = folder / "requirements.txt"
    requirements.write_bytes(REQUIREMENTS.read_bytes())
    pip = (folder / "bin/python", "-m", "pip", "install", "--quiet", "--require-hashes", "-r", requirements)
    for command in ((sys.executable, "-m", "venv", folder), pip):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode:
            reason = (done.stderr or done.stdout).strip().splitlines()[-1:]
            raise QuorateError(
                f"Tempest can't be installed: {''.join(reason)}",
                todo="Check that pip reaches its index and that python3-venv is installed. Or install Quorate with "
                "the extra `verify`: `pip install 'quorate[verify]'`.",
            )
