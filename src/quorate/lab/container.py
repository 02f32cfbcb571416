"""A container of systemd-nspawn that behaves like a machine: it boots an image, and can lose its power or freeze.

Its root is an overlay on the image, with the changes in its folder. All its mounts are in a mount namespace of its own,
so they end with it. All its processes are in one cgroup, outside of those that the host's systemd manages.

Each link is a veth pair that lasts as long as the lab. The outer end is a port of a bridge. The inner end moves into a
new network namespace at each start. This host's kernel would answer for a dead or frozen container, with ARP replies
and TCP resets. So the ports of its links are disabled first.

It lacks the capabilities to change this host's clock or modules, and gets /sys and /proc/sys read-only, except for the
settings of its own network. A reboot ends only the container. That prevents accidents. It is no defence against a
program that is made to break out, because root in the container is root on the host.
"""

import contextlib
import json
import os
import resource
import shutil
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from quorate.errors import LabError
from quorate.lab.command import require, run
from quorate.lab.network import Namespace, inner_end
from quorate.lab.process import END_SECONDS, Process
from quorate.node.shared.waiting import until

RESTART = "is being rebooted."
"""The last message of systemd-nspawn for a container that asks for a restart."""
HIERARCHIES = (Path("/sys/fs/cgroup"), Path("/sys/fs/cgroup/unified"))
"""The places of cgroup v2: on a host that has no other version, and on one that has both."""
ADDED = "CAP_NET_ADMIN,CAP_IPC_LOCK"
DROPPED = "CAP_SYS_TIME,CAP_SYS_MODULE,CAP_SYS_RAWIO,CAP_SYSLOG,CAP_AUDIT_CONTROL,CAP_MAC_ADMIN,CAP_MAC_OVERRIDE"

# `volatile` skips flushes: the page cache survives the power cut of a container anyway. It leaves a mark in `work`.
BOOT = """\
set -e
folder=$1 hierarchy=$2 cgroup=$3
shift 3
echo $$ >"$cgroup/cgroup.procs"
cd "$folder"
[ "$hierarchy" = /sys/fs/cgroup ] || mount --bind "$hierarchy" /sys/fs/cgroup
mkdir -p /run/systemd
mount -t tmpfs tmpfs /run/systemd
rm -rf work/work
mkdir -p -m 755 changes work root
mount -t overlay overlay -o lowerdir=image,upperdir=changes,workdir=work,volatile root
umask 022
tar -xf seed.tar -C root
exec systemd-nspawn --directory=root "$@"
"""


@dataclass(frozen=True)
class Nic:
    """A link of a container."""

    port: str
    """The name of the outer end."""
    name: str
    mac: str


class Container:
    """A container by its folder, which has the file `seed.tar`. Raises LabError."""

    def __init__(self, name: str, folder: Path, lab: Namespace) -> None:
        self.name, self.folder, self._lab = name, folder, lab
        self._own = Namespace(f"{lab.name}-{folder.name}")
        self._process = Process(folder / "process")

    def is_running(self) -> bool:
        """Whether it runs, or is frozen."""
        return self._process.pid() is not None

    def start(self, image: Path, nics: Sequence[Nic]) -> None:
        """Boots it. The output goes to the file `console`."""
        require("systemd-nspawn")
        self.kill(nics)  # what a restart has left
        cgroup = _hierarchy() / self._lab.name / self.folder.name
        try:
            cgroup.mkdir(parents=True)
        except OSError as error:
            raise _unsupported(f"can't create the cgroup {cgroup}: {error.strerror}") from None
        if not (cgroup / "cgroup.kill").exists():
            raise _unsupported("this kernel is older than Linux 5.14")
        self._plug(nics)
        (self.folder / "image").unlink(missing_ok=True)
        (self.folder / "image").symlink_to(image)  # the options of the mount couldn't contain every path
        _, files = resource.getrlimit(resource.RLIMIT_NOFILE)
        # A higher priority than other programs of this host, whose load could make the machines look dead.
        argv: list[str | Path] = ["nice", "--adjustment=-6", *self._own.argv("unshare", "--mount")]
        argv += ["sh", "-c", BOOT, "sh", self.folder, _hierarchy(), cgroup]
        argv += ["--boot", f"--machine={self.name}", "--register=no", "--keep-unit", "--console=read-only"]
        argv += ["--settings=no", "--resolv-conf=off", "--timezone=off", "--link-journal=no"]
        argv += ["--network-namespace-path=/proc/self/ns/net", f"--rlimit=RLIMIT_NOFILE=1024:{files}"]
        argv += [f"--capability={ADDED}", f"--drop-capability={DROPPED}"]
        environment = {
            "PATH": os.environ["PATH"],
            "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1",
            "SYSTEMD_NSPAWN_API_VFS_WRITABLE": "network",
        }
        self._process.start(argv, self.folder / "console", environment)

    def kill(self, nics: Sequence[Nic] = ()) -> None:
        """Ends it at once, without a sign to other hosts. The links in `nics` stay for the next start."""
        self._set_ports(nics, forwarding=False)
        for cgroup in self._cgroup():
            with contextlib.suppress(FileNotFoundError):
                (cgroup / "cgroup.kill").write_text("1")
        self._process.kill()  # it may not have entered the cgroup yet
        for cgroup in self._cgroup():
            _remove(cgroup)
        if self._own.exists():
            self._unplug(nics)

    def freeze(self, nics: Sequence[Nic]) -> None:
        """Suspends it. Does nothing if it is off."""
        for cgroup in self._cgroup():
            self._set_ports(nics, forwarding=False)
            (cgroup / "cgroup.freeze").write_text("1")

    def thaw(self, nics: Sequence[Nic]) -> None:
        """Resumes it. Does nothing if it runs or is off."""
        for cgroup in self._cgroup():
            if (cgroup / "cgroup.freeze").read_text().strip() == "1":
                (cgroup / "cgroup.freeze").write_text("0")
                self._set_ports(nics, forwarding=True)

    def erase(self) -> None:
        """Removes all changes to the image. It must be off."""
        shutil.rmtree(self.folder / "changes", ignore_errors=True)

    def _cgroup(self) -> Iterator[Path]:
        """Its cgroup, if it has one."""
        return filter(Path.exists, (each / self._lab.name / self.folder.name for each in HIERARCHIES))

    def _set_ports(self, nics: Sequence[Nic], *, forwarding: bool) -> None:
        """Sets the state of its ports (bridge(8)). That fails for a cut link, and for one without a carrier."""
        if nics and self._own.exists():
            commands = "".join(f"link set dev {nic.port} state {3 if forwarding else 0}\n" for nic in nics)
            with contextlib.suppress(LabError):
                run("bridge", "-netns", self._lab.name, "-force", "-batch", "-", input=commands)

    def _plug(self, nics: Sequence[Nic]) -> None:
        """Gives the inner ends to a new namespace. No udev runs there, so they get their names here."""
        run("ip", "netns", "add", self._own.name)
        self._lab.batch(f"link set dev {inner_end(nic.port)} netns {self._own.name}" for nic in nics)
        self._own.batch(f"link set dev {inner_end(nic.port)} name {nic.name} address {nic.mac}" for nic in nics)

    def _unplug(self, nics: Sequence[Nic]) -> None:
        """Removes the namespace, with its addresses and rules. A pair would end with it, so the links leave first."""
        ports = {link["ifindex"]: link["ifname"] for link in self._lab.links()} if nics else {}
        for link in json.loads(run("ip", "-netns", self._own.name, "-json", "link", "show", "type", "veth")):
            port = ports.get(link.get("link_index"))
            if port in {nic.port for nic in nics} and link["address"] in {nic.mac for nic in nics}:
                self._own.batch([f"link set dev {link['ifname']} netns {self._lab.name} name {inner_end(port)}"])
        run("ip", "netns", "delete", self._own.name)


def remove_all(lab: Namespace, folder: Path) -> None:
    """Ends all containers of a lab, and removes their cgroups and namespaces."""
    parents = [each / lab.name for each in HIERARCHIES if (each / lab.name).exists()]
    names = {path.name for parent in parents for path in parent.iterdir() if path.is_dir()}
    names |= {path.name.removeprefix(f"{lab.name}-") for path in lab.path.parent.glob(f"{lab.name}-*")}
    for parent in parents:  # all at the same moment, so none reacts to the loss of another
        with contextlib.suppress(FileNotFoundError, PermissionError):  # a kernel without that file
            (parent / "cgroup.kill").write_text("1")
    for name in names:
        Container(name, folder / name, lab).kill()
    for parent in parents:
        parent.rmdir()


def _remove(cgroup: Path) -> None:
    """Waits until the killed processes of a cgroup have ended, and removes it."""
    if not until(lambda: "populated 1" not in (cgroup / "cgroup.events").read_text(), END_SECONDS, 0.005):
        raise LabError(f"processes still run {END_SECONDS} s after SIGKILL", where=str(cgroup))
    for folder, _, _ in os.walk(cgroup, topdown=False):
        Path(folder).rmdir()


def _hierarchy() -> Path:
    for each in HIERARCHIES:
        if (each / "cgroup.controllers").exists():
            return each
    raise _unsupported("this host has no cgroup v2")


def _unsupported(what: str) -> LabError:
    return LabError(
        what,
        where="this machine",
        means="Containers can't run here.",
        todo="Run `quorate lab down`, then `quorate lab up --nodes kernels`.",
    )
