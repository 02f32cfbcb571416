"""Reads /proc/drbd of DRBD 8.4. `drbdsetup` is no alternative: it blocks while one of DRBD's handlers runs.

    version: 8.4.11 (api:1/proto:86-101)
     0: cs:SyncSource ro:Primary/Secondary ds:UpToDate/Inconsistent C r-----
        ns:1024 nr:0 dw:0 dr:2048 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4096
        [==>.................] sync'ed: 20.0% (4096/5120)K

Like `inspection/survey`, this module runs with Python 3.6. The monitors `drbd.sh` and `backing_disk.sh` look at a few
of these words themselves, because they start no program.
"""

PATH = "/proc/drbd"
UNCONFIGURED = "Unconfigured"
"""The connection state of a minor number that DRBD doesn't use at present."""


class Device:
    """The state of one minor number: this side, and the peer as this side knows it. Missing states are empty."""

    def __init__(self, text: str) -> None:
        self.words = {key: value for key, _, value in (word.partition(":") for word in text.split())}
        """The states and counters by their keys, such as `dw`."""
        self.connection = self.words["cs"]
        self.role, _, self.peer_role = self.words.get("ro", "").partition("/")
        self.disk, _, self.peer_disk = self.words.get("ds", "").partition("/")
        self.is_suspended = text.partition("\n")[0].split()[-1].startswith("s")
        """Whether requests wait until the peer is fenced. The first flag says so."""
        self.out_of_sync = int(self.words["oos"]) * 1024 if "oos" in self.words else None
        """Bytes."""
        progress = text.partition("sync'ed:")[2] or text.partition("verified:")[2]
        self.percent = float(progress.partition("%")[0]) if "%" in progress else None


def devices(text: str) -> "dict[str, Device]":
    """By minor number: the devices in the file's text."""
    texts: dict[str, str] = {}
    minor = ""
    for line in text.splitlines():
        number, begins, _ = line.strip().partition(": cs:")
        minor = number if begins and number.isdigit() else minor
        if minor:
            texts[minor] = f"{texts.get(minor, '')}{line}\n"
    return {minor: Device(each) for minor, each in texts.items()}


def version(text: str) -> str:
    """The version of the loaded module; empty without one."""
    words = text.split()
    return words[1] if len(words) > 1 and words[0] == "version:" else ""
