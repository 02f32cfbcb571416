"""Reads and writes the files of Glance's images, for backups. They are encrypted on their way.

It does so as the file system's owner: root must not follow that account's links. An image's file doesn't change once
the image is complete.

The request is one line of JSON on stdin: `do`, the `folder` with the images, and the `mount` point above it. The answer
is one line of JSON. `do` is one of:

    list      the size and time of each image; null if the file system isn't mounted here
    send      write the image `name` to stdout, encrypted with the public `key`; the answer is on stderr
    receive   decrypt an image, which follows the request, with the secret `key`, and store it as `name`
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import threading

from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator
    from typing import Any

STDIN: Any = sys.stdin.buffer
PIECE = 1 << 20
"""Large, as Glance's file system waits for both disks after each write."""
NAME = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
"""An image has its ID as its name. Glance has no other files in the folder that matter."""
POLITE = ("nice", "-n", "10")


def main() -> None:
    """Carries out a request."""
    request = json.loads(STDIN.readline())
    try:
        if request["do"] != "list" and not shutil.which("age"):
            raise Failed("not installed: age")
        answer = ACTIONS[request["do"]](request["folder"], request["mount"], request)
    except (Failed, OSError) as error:
        sys.exit(str(error))
    print(json.dumps(answer), file=sys.stderr if request["do"] == "send" else sys.stdout)


def list_(folder: str, mount: str, _request: dict[str, Any]) -> dict[str, tuple[int, int]] | None:
    """Size in bytes and time in nanoseconds of each image."""
    if not os.path.ismount(mount):
        return None
    if not os.path.isdir(folder):
        return {}  # Glance creates it with the first image
    found = {}
    with os.scandir(folder) as entries:
        for each in entries:
            if NAME.fullmatch(each.name) and each.is_file(follow_symlinks=False):
                with contextlib.suppress(FileNotFoundError):  # deleted during the scan
                    found[each.name] = (each.stat().st_size, each.stat().st_mtime_ns)
    return found


def send(folder: str, mount: str, request: dict[str, Any]) -> dict[str, Any]:
    """Sends an image. Returns the size of the `image`, and the `size` and checksum of what was sent."""
    become_owner(mount)
    size, hash_ = 0, hashlib.sha256()
    command, pipe = (*POLITE, "age", "--recipient", request["key"]), subprocess.PIPE
    with (
        open(f"{folder}/{request['name']}", "rb") as file,
        subprocess.Popen(command, stdin=file, stdout=pipe, stderr=pipe) as seal,
    ):
        assert seal.stdout and seal.stderr
        while piece := seal.stdout.read(PIECE):
            size += sys.stdout.buffer.write(piece)
            hash_.update(piece)
        sys.stdout.buffer.flush()
        reason = seal.stderr.read().decode(errors="replace").strip()
        if seal.wait():
            raise Failed(f"age: {reason}")
        # age has moved the position that both share
        return {"image": file.tell(), "size": size, "sha256": hash_.hexdigest()}


def receive(folder: str, mount: str, request: dict[str, Any]) -> dict[str, int]:
    """Stores an image. The file appears under its name once it is complete and on the disk."""
    if not os.path.ismount(mount):
        raise Failed(f"the images are no longer mounted here ({mount})")
    become_owner(mount)
    os.makedirs(folder, exist_ok=True)
    need, free = request["size"], shutil.disk_usage(folder).free
    if free < need:
        raise Failed(f"{folder} has {free >> 20} MiB of free space, and the image needs {need >> 20} MiB")
    partial = f"{folder}/.{request['name']}.restoring"
    with open(partial, "wb", buffering=0) as file:
        try:
            for piece in decrypted(request["key"]):
                file.write(piece)
            if (size := file.tell()) != need:
                raise Failed(f"the image has {size} bytes instead of {need}")
            os.fchmod(file.fileno(), 0o640)
            os.utime(file.fileno(), ns=(request["time"], request["time"]))  # so the next backup recognises its copy
            os.fsync(file.fileno())
            os.replace(partial, f"{folder}/{request['name']}")
        except BaseException:
            os.unlink(partial)
            raise
    return {"size": size}


def decrypted(key: str) -> Iterator[bytes]:
    """The rest of stdin, decrypted."""
    secret, writer = os.pipe()
    os.write(writer, key.encode())
    os.close(writer)
    command = ("age", "--decrypt", "--identity", f"/dev/fd/{secret}")
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, pass_fds=(secret,)
    ) as unseal:
        os.close(secret)
        # A thread, as age writes while it reads. A part of the data is in this program's buffer, behind the request.
        threading.Thread(target=feed, args=(unseal.stdin,), daemon=True).start()
        assert unseal.stdout and unseal.stderr
        while piece := unseal.stdout.read(PIECE):
            yield piece
        reason = unseal.stderr.read().decode(errors="replace").strip()
    if unseal.returncode:
        raise Failed(f"age: {reason}")


def feed(program: Any) -> None:
    """Copies the rest of stdin."""
    with contextlib.suppress(BrokenPipeError), program:
        while piece := STDIN.read1(PIECE):
            program.write(piece)


def become_owner(mount: str) -> None:
    """Gives up root's rights. Glance owns the file system, but can't replace its mount point by a link."""
    about = os.stat(mount)
    if os.geteuid() == 0 != about.st_uid:
        os.setgroups([])
        os.setgid(about.st_gid)
        os.setuid(about.st_uid)


ACTIONS: dict[str, Any] = {"list": list_, "send": send, "receive": receive}

if __name__ == "__main__":
    main()
