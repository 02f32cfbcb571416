"""What runs out by itself: space in file systems, and the validity of certificates.

Request on stdin, in JSON: `folders` and `certificates`, lists of paths. Missing ones are left out. `jobs` has the
units that free space. The optional `links` and `scripts` ask for `targets`, which saves `status` a round trip.
"""

import binascii
import contextlib
import json
import os
import re
import subprocess
import sys

from quorate.node.inspection.files import read

CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----(.*?)-----END", re.DOTALL)
VALIDITY = re.compile(rb"\x30[\x1e\x20\x22][\x17\x18][\x0d\x0f]\d+Z[\x17\x18][\x0d\x0f](\d\d)?(\d{12})Z")
"""In DER (RFC 5280, 4.1.2.5). The standard library has no public parser of certificates."""


def space(folders: list[str]) -> dict[str, tuple[int, int]]:
    """By mount point: the used and the available bytes of the file systems with these folders."""
    found: dict[int, tuple[str, tuple[int, int]]] = {}
    for folder in folders:
        with contextlib.suppress(OSError):
            about, point = os.statvfs(folder), os.path.realpath(folder)
            while not os.path.ismount(point):
                point = os.path.dirname(point)
            sizes = (about.f_blocks - about.f_bfree) * about.f_frsize, about.f_bavail * about.f_frsize
            found.setdefault(os.stat(folder).st_dev, (point, sizes))
    return dict(found.values())


def is_exhausted(folder: str) -> bool:
    """Whether its file system has less than a MiB, or no inode left."""
    with contextlib.suppress(OSError):
        about = os.statvfs(folder)
        return about.f_bavail * about.f_frsize < 1 << 20 or (about.f_files > 0 and not about.f_favail)
    return False


def expiries(paths: list[str]) -> dict[str, int]:
    """By file: when the first of its certificates expires, in seconds since 1970."""
    import calendar  # here, because most inspections don't need it

    found: dict[str, int] = {}
    for path in paths:
        for text in CERTIFICATE.findall(read(path)):
            with contextlib.suppress(ValueError):
                if validity := VALIDITY.search(binascii.a2b_base64(text)):
                    year, *rest = map(int, re.findall(rb"..", validity[2]))
                    end = calendar.timegm((100 * int(validity[1] or 20) + year, *rest))
                    found[path] = min(end, found.get(path, end))
    return found


def targets(links: list[str], scripts: list[str]) -> dict[str, str]:
    """The targets of links, and the interpreters of scripts."""
    found = {each: os.readlink(each) for each in links if os.path.islink(each)}
    return found | {each: line[1] for each in scripts if (line := re.match(r"#!(\S+)", read(each)))}


def answer(request: dict[str, list[str]]) -> dict[str, object]:
    """The answer to a request."""
    points = space(request["folders"])
    return {
        "space": points,
        "exhausted": [*filter(is_exhausted, points)],
        "expiries": expiries(request["certificates"]),
        "targets": targets(request.get("links", []), request.get("scripts", [])),
        "failed": [
            each for each in request["jobs"] if not subprocess.call(["systemctl", "is-failed", "--quiet", each])
        ],
    }


if __name__ == "__main__":
    json.dump(answer(json.load(sys.stdin)), sys.stdout)
