"""What the programs of a schedule share: the configuration, the target, and the results that `quorate status` reads.

The nodes can't read backups, as they have only the public key. What they write, they sign with a key of the schedule.
"""

from __future__ import annotations

import calendar
import contextlib
import hashlib
import hmac
import json
import math
import os
import select
import subprocess
import sys
import tempfile
import time

from quorate.node.backups import backup, binary_log, rclone
from quorate.node.shared.errors import Failed

TYPE_CHECKING = False
if TYPE_CHECKING:  # nodes don't load `typing`
    from collections.abc import Iterator, Mapping
    from typing import Any


VERSION = __file__.rpartition("/quorate/node/")[0]
"""The folder with this version of the package."""
STALL_TIMEOUT = 90
"""Seconds in which the target must accept some data."""
LAST_PART = 900
"""Seconds for what rclone still has in memory."""
LARGE = 1 << 20
"""Bytes that need no more time than a question."""
NAME = "%Y%m%dT%H%M%SZ"
DATA, DESCRIPTION = "database.age", "backup.json"
FORMAT = 1


class TargetFailed(Failed):
    """The target failed. That says nothing about the data in it."""


class Schedule:
    """The configuration, and the target.

    Args:
        folder: has the configuration and the keys.
        patience: seconds for an answer of the target.
        name: the file with the configuration.
    """

    def __init__(self, folder: str, patience: float = LAST_PART, name: str = "schedule.json") -> None:
        with open(os.path.join(folder, name), encoding="utf-8") as file:
            self.settings: dict[str, Any] = json.load(file)
        self.folder, self.patience = folder, patience
        self.socket: str = self.settings.get("socket", "")  # that of the database
        self.is_s3: bool = self.settings["options"]["type"] == "s3"
        self.key, self.signing = self.text("public-key"), self.text("signing-key")
        options = {
            **self.settings["options"],
            **{key: self.text(name) for key, name in self.settings["secrets"].items()},
        }
        self.environment = rclone.environment(options, folder)

    def text(self, name: str) -> str:
        """The content of a file with a key."""
        with open(os.path.join(self.folder, name), encoding="utf-8") as file:
            return file.read().strip()

    def is_active(self) -> bool:
        """Whether the database answers here."""
        command = (*backup.client(self.socket), "--execute=DO 1")
        try:
            return subprocess.run(command, capture_output=True, timeout=60).returncode == 0
        except subprocess.TimeoutExpired:
            return False

    def at(self, *names: str) -> str:
        """A path in the target."""
        return "/".join((f"target:{self.settings['root']}", self.settings["cluster"], *names))

    def ask(self, *words: str, content: bytes = b"") -> bytes:
        """Runs rclone to its end. Nothing is found where nothing is."""
        try:
            done = subprocess.run(
                (*rclone.COMMAND, *words),
                input=content,
                capture_output=True,
                env=self.environment,
                timeout=self.patience,
            )
        except subprocess.TimeoutExpired:
            raise self.stalled() from None
        if done.returncode and done.returncode not in rclone.MISSING:
            raise TargetFailed(f"the target can't be used: {rclone.reason(done.stderr)}")
        return done.stdout

    def stalled(self) -> Failed:
        """The target doesn't answer."""
        return TargetFailed(f"the target hasn't answered for {self.patience:g} s")

    def names(self) -> list[str]:
        """The names of all backups, oldest first, incomplete ones included. One from the future would hide others."""
        found = self.ask("lsf", "--dirs-only", self.at()).decode().splitlines()
        return sorted(name for name in (line.rstrip("/") for line in found) if moment(name) <= time.time())

    def complete(self) -> list[str]:
        """The names of all complete backups, oldest first. One from the future would prevent all others."""
        found = self.ask("lsf", "--recursive", "--files-only", f"--include=/*/{DESCRIPTION}", self.at())
        names = (line.partition("/")[0] for line in found.decode().splitlines())
        return sorted(name for name in names if moment(name) <= time.time())

    def pieces(self, path: str) -> Iterator[bytes]:
        """The content of a large file."""
        pipe = subprocess.PIPE
        with subprocess.Popen((*rclone.COMMAND, "cat", path), stdout=pipe, stderr=pipe, env=self.environment) as sender:
            assert sender.stdout and sender.stderr
            try:
                while select.select([sender.stdout], [], [], self.patience)[0]:
                    if not (piece := os.read(sender.stdout.fileno(), LARGE)):
                        break
                    yield piece
                else:
                    raise self.stalled()
                messages = sender.stderr.read()
                if sender.wait():
                    raise TargetFailed(f"the target can't be used: {rclone.reason(messages)}")
            finally:
                sender.kill()

    def texts(self, name: str, *files: str) -> dict[str, bytes]:
        """Those of these small files that a backup has. Without a name, they are patterns for all backups."""
        with tempfile.TemporaryDirectory() as folder:
            self.ask("copy", *(f"--include=/{file}" for file in files), self.at(name), folder)
            found = {}
            for path in (os.path.join(inner, file) for inner, _, names in os.walk(folder) for file in names):
                with open(path, "rb") as content:
                    found[os.path.relpath(path, folder)] = content.read()
            return found

    def delete(self, name: str) -> None:
        """Deletes a backup, its description first. Not with `purge`, which also deletes earlier versions in S3."""
        self.ask("delete", f"--include=/{DESCRIPTION}", self.at(name))
        self.ask("delete", self.at(name))
        if not self.is_s3:
            self.ask("rmdirs", self.at(name))

    def abort_uploads(self) -> None:
        """S3 keeps the parts of an interrupted upload. Those older than a day go, if the access key permits that."""
        if not self.is_s3:
            return
        with contextlib.suppress(Failed, ValueError):
            # Rclone takes a folder's name as a prefix, which also matches other clusters.
            for bucket, uploads in json.loads(self.ask("backend", "list-multipart-uploads", self.at())).items():
                for path in (f"target:{bucket}/{each['Key']}" for each in uploads):
                    if path.startswith((f"{self.at()}/", f"{self.at()}.images/")):
                        self.ask("cleanup", path)

    def store(self, path: str, program: str, request: Mapping[str, object]) -> dict[str, Any]:
        """Sends the output of a module to a file in the target, and returns the program's answer.

        The answer has the `size` of the output.
        """
        pipe = subprocess.PIPE
        receiver = subprocess.Popen((*rclone.COMMAND, "rcat", path), stdin=pipe, stderr=pipe, env=self.environment)
        try:
            command = (sys.executable, "-ESs", "-m", program)
            text = json.dumps({"key": self.key, "patience": STALL_TIMEOUT, **request}).encode() + b"\n"
            sent = subprocess.run(command, input=text, stdout=receiver.stdin, stderr=pipe, cwd=VERSION)
            if sent.returncode:
                receiver.kill()
            answer: dict[str, Any] = {} if sent.returncode else json.loads(sent.stderr.strip().rpartition(b"\n")[2])
            _, messages = receiver.communicate(timeout=LAST_PART if answer.get("size", 0) > LARGE else self.patience)
            if receiver.returncode > 0:
                raise TargetFailed(f"the target can't be used: {rclone.reason(messages)}")
            if sent.returncode:
                raise Failed(sent.stderr.decode(errors="replace").strip())
        except subprocess.TimeoutExpired:
            raise self.stalled() from None
        finally:
            receiver.kill()
            receiver.wait()
        found = json.loads(self.ask("lsjson", "--no-modtime", "--no-mimetype", path) or b"[]")
        if [each["Size"] for each in found] != [answer["size"]]:
            raise TargetFailed("the target hasn't stored all data")
        return answer

    def write(self, path: str, content: Mapping[str, object]) -> None:
        """Writes a signed description. It appears under its name only when it is complete."""
        whole = {"format": FORMAT, "key": self.key, **content}
        text = json.dumps({**whole, "signature": self.sign(whole)}, indent=1).encode()
        first = path if self.is_s3 else path + rclone.PARTIAL
        self.ask("rcat", first, content=text)
        if not self.is_s3:
            self.ask("moveto", first, path)

    def opened(self, text: bytes) -> dict[str, Any]:
        """The content of a description, if it has a signature of the schedule; else nothing."""
        try:
            content: dict[str, Any] = json.loads(text)
            signature = content.pop("signature")
        except (ValueError, KeyError, AttributeError, TypeError):
            return {}
        return content if hmac.compare_digest(str(signature).encode(), self.sign(content).encode()) else {}

    def sign(self, content: Mapping[str, object]) -> str:
        """As `quorate.credentials.age.sign`."""
        secret = hashlib.sha256(b"quorate backup\0" + self.signing.encode()).digest()
        return hmac.new(secret, json.dumps(content, sort_keys=True).encode(), "sha256").hexdigest()


def moment(name: str) -> float:
    """The time in the name of a backup. Infinite for another name."""
    try:
        return calendar.timegm(time.strptime(name, NAME))
    except ValueError:
        return math.inf


def read(path: str) -> dict[str, Any]:
    """The last result."""
    try:
        with open(path, encoding="utf-8") as file:
            found: dict[str, Any] = json.load(file)
            return found
    except (OSError, ValueError):
        return {}


def save(path: str, content: Mapping[str, object]) -> None:
    """Replaces a result."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        json.dump(content, file)
    os.replace(f"{path}.new", path)


@contextlib.contextmanager
def recorded(path: str, known: dict[str, Any]) -> Iterator[None]:
    """Writes the result of an attempt. After a failure, it has the reason, and the program ends with status 1."""
    known |= {"tried": time.time(), "problem": ""}
    try:
        yield
    except (Failed, binary_log.Invalid, OSError, ValueError) as error:
        reason = str(error) or type(error).__name__
        known["problem"] = reason.splitlines()[-1]
        print(reason, file=sys.stderr)
    save(path, known)
    if known["problem"]:
        sys.exit(1)
