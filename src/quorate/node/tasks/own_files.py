"""Prepares the replacement of a site's own files: JSON request on stdin, `{}` on stdout.

A list on the host has the paths of the files that `apply` has installed. A path that isn't in the new list is removed.
If it had a file before, that is restored: a package may need it. The original is kept beside the file.

The folders belong to services, so links in them aren't followed (`files`).

Request: list, paths.
"""

import contextlib
import json
import os
import sys

from quorate.node.shared import files

ORIGINAL = ".before-quorate"


def keep(name: str, folder: int) -> None:
    """Keeps the file that will be replaced, if there is one."""
    with contextlib.suppress(FileNotFoundError, FileExistsError):
        os.link(name, name + ORIGINAL, src_dir_fd=folder, dst_dir_fd=folder, follow_symlinks=False)


def restore(name: str, folder: int) -> None:
    """Removes a file, or restores the one that it had replaced."""
    try:
        os.replace(name + ORIGINAL, name, src_dir_fd=folder, dst_dir_fd=folder)
    except FileNotFoundError:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(name, dir_fd=folder)


def replace(listed: str, paths: "list[str]") -> None:
    """Makes the files of an old list those of a new one, as far as that is possible without their content."""
    try:
        with open(listed, encoding="utf-8") as stream:
            old = stream.read().splitlines()
    except FileNotFoundError:
        old = []
    changes = [(restore, path) for path in old if path not in paths]
    changes += [(keep, path) for path in paths if path not in old]
    for change, path in changes:
        folder = files.open_folder(os.path.dirname(path))
        try:
            change(os.path.basename(path), folder)
        finally:
            os.close(folder)
    files.write(listed, "".join(f"{path}\n" for path in paths).encode(), 0o644)


def main() -> None:
    """Reads the request and carries it out."""
    request = json.load(sys.stdin)
    try:
        replace(request["list"], request["paths"])
    except OSError as error:
        sys.exit(f"{error.filename or request['list']}: {error.strerror}")
    print("{}")


if __name__ == "__main__":
    main()
