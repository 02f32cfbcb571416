"""Runs a service's migration on a copy of its database. The password stays on this host, and in no argument.

Arguments: the folder with the service's configuration, its database, the copy, and the command. The variables of
oslo.config override the configuration, also the site's own.
"""

import os
import re
import sys
from pathlib import Path


def variables(folder: str, name: str, copy: str) -> dict[str, str]:
    """A variable for each section that connects to this database."""
    found = {}
    for path in Path(folder).glob("*.conf"):
        text = path.read_text(errors="replace") if os.access(path, os.R_OK) else ""
        for section, options in re.findall(r"^\[(\w+)\]$(.*?)(?=^\[|\Z)", text, re.MULTILINE | re.DOTALL):
            if url := re.search(rf"^connection = (mysql\S+/){name}(\?\S*)$", options, re.MULTILINE):
                found[f"OS_{section.upper()}__CONNECTION"] = f"{url[1]}{copy}{url[2]}"
    return found


def main(folder: str, name: str, copy: str, *command: str) -> None:
    """Becomes the command."""
    if not (found := variables(folder, name, copy)):
        sys.exit(f"no file in {folder} has a connection to the database {name}")
    os.execvpe(command[0], command, os.environ | found)


if __name__ == "__main__":
    main(*sys.argv[1:])
