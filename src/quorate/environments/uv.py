"""Runs uv. Unlike pip, it resolves and installs for another version of Python than its own."""

import os
import subprocess
import sys
from pathlib import Path

from quorate.environments.projects import LIBC, MACHINE, PYTHON
from quorate.errors import QuorateError
from quorate.lab.network import outside

INDEX = "If this machine needs a mirror of the package index, set UV_DEFAULT_INDEX."


def pip(folder: Path, *words: str | Path, what: str, todo: str = "") -> None:
    """Runs `uv pip` for the hosts' platform, with its cache in a temporary folder. Raises QuorateError."""
    command = [sys.executable, "-P", "-m", "uv", "pip", *words, "--quiet", "--color=never", f"--cache-dir={folder}/uv"]
    command += [f"--python={sys.executable}", f"--python-version={PYTHON}", f"--python-platform={MACHINE}-{LIBC}"]
    # An optional extension would be compiled for this machine, not for the hosts.
    variables = {"UV_SYSTEM_CERTS": "true", **os.environ, "CC": "false"}
    done = subprocess.run([*outside(), *command], env=variables, capture_output=True, text=True, check=False)
    if done.returncode:
        lines = [each.strip() for each in done.stderr.splitlines() if each.strip()]
        raise QuorateError("\n    ".join([f"{what}:", *lines[:20]]), todo=f"{todo} {INDEX}".strip())
