"""Runs a command with additional environment variables, which may be secret: they appear in no command line.

JSON request on stdin, JSON answer on stdout.

Request: argv; environment: the variables to add. Answer: status, stdout, stderr.
"""

import json
import os
import subprocess
import sys


def main() -> None:
    """Reads the request and runs the command."""
    request = json.load(sys.stdin)
    done = subprocess.run(
        request["argv"],
        env={**os.environ, **request["environment"]},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors="replace",
    )
    print(json.dumps({"status": done.returncode, "stdout": done.stdout, "stderr": done.stderr}))


if __name__ == "__main__":
    main()
