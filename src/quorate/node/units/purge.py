#!/usr/bin/python3 -IS
"""Runs the commands that remove deleted rows: `purge SETTINGS`. A failure doesn't stop the others."""

import json
import subprocess
import sys
from datetime import UTC, datetime, timedelta


def main(path: str) -> bool:
    """Returns whether a command has failed."""
    with open(path, encoding="utf-8") as file:
        settings = json.load(file)
    before, has_failed = f"{datetime.now(UTC) - timedelta(days=settings['days']):%Y-%m-%d %H:%M}", False
    for template, successes in settings["commands"]:
        words = [each.format(days=settings["days"], before=before) for each in template]
        if (status := subprocess.call(words)) not in successes:
            print(f"`{' '.join(words)}` has ended with {status}", file=sys.stderr)
            has_failed = True
    return has_failed


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
