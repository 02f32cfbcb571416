"""Runs rclone(1), which stores backups on other machines: over SFTP or in S3.

Its options are environment variables, which only root and its own user can read. There is no file with options, and the
user's own one is ignored.
"""

from __future__ import annotations

import os
import re

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Mapping

COMMAND = ("rclone", "--config=", "--retries=1", "--low-level-retries=3", "--contimeout=15s", "--timeout=2m")
"""Rclone keeps an idle SSH connection open with a message every minute, so the time-out must be longer."""
MISSING = (3, 4)
"""Exit statuses: there is no such folder or file."""
PARTIAL = ".partial"
"""At the end of a file's name until the file is complete. In S3, no file appears earlier."""
_STAMP = re.compile(r"^\d{4}/\d\d/\d\d \d\d:\d\d:\d\d (?:[A-Z]+ *: )?", re.MULTILINE)


def environment(options: Mapping[str, str], folder: str) -> dict[str, str]:
    """The environment for a remote called `target`, whose credentials are in `folder`."""
    own = {name: value for name, value in os.environ.items() if not name.startswith(("RCLONE_", "AWS_"))}
    own["TCELL_MINIMIZE"] = "1"  # otherwise a library for terminals builds a table, in half the time of each start
    return {**own, "SECRETS": folder, **{f"RCLONE_CONFIG_TARGET_{key.upper()}": options[key] for key in options}}


def reason(stderr: bytes) -> str:
    """The last message, without its time."""
    messages = [" ".join(each.split()) for each in _STAMP.split(stderr.decode(errors="replace"))]
    return next(filter(None, reversed(messages)), "rclone ended without a message")
