"""What runs while a machine has power: a kernel or a container, behind one interface."""

import os
import signal
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from quorate.lab import container
from quorate.lab.command import run
from quorate.lab.container import Container, Nic
from quorate.lab.network import Namespace, tap
from quorate.lab.process import Process
from quorate.lab.seed import links_of, mac
from quorate.lab.spec import LabSpec, Nodes


@dataclass(frozen=True)
class Boot:
    """What a machine starts from."""

    image: Path
    linux: Path | None = None
    """None for a container."""
    options: tuple[str, ...] = ()


class System(Protocol):
    """The system of one machine. In the machine's folder it writes the files `process` and `console`."""

    restarts: tuple[str, ...]
    """The last message of a system that asks for a restart."""

    def prepare(self) -> None:
        """Creates the disks that are missing."""

    def start(self, boot: Boot) -> None:
        """Boots it."""

    def kill(self) -> None:
        """Ends it at once. Returns when it has ended."""

    def freeze(self) -> None:
        """Suspends it. Does nothing if it is off."""

    def thaw(self) -> None:
        """Resumes it. Does nothing if it runs or is off."""

    def erase(self) -> None:
        """Removes the content of its disks."""


def system(spec: LabSpec, name: str, folder: Path, memory: Path, namespace: Namespace) -> System:
    """The system of a machine."""
    links = enumerate(links_of(spec, name))
    nics = [Nic(tap(spec, name, number), link.nic, mac(spec, name, number)) for number, link in links]
    if spec.nodes is Nodes.CONTAINERS:
        return _InContainer(Container(name, folder, namespace), nics)
    return _WithKernel(spec, name, folder, memory, namespace, nics)


class _InContainer:
    """It has no data disk."""

    restarts: tuple[str, ...] = (container.RESTART,)

    def __init__(self, own: Container, nics: list[Nic]) -> None:
        self._container, self._nics = own, nics

    def prepare(self) -> None:
        pass

    def start(self, boot: Boot) -> None:
        self._container.start(boot.image, self._nics)

    def kill(self) -> None:
        self._container.kill(self._nics)

    def freeze(self) -> None:
        self._container.freeze(self._nics)

    def thaw(self) -> None:
        self._container.thaw(self._nics)

    def erase(self) -> None:
        self._container.erase()


class _WithKernel:
    """User Mode Linux is an ordinary process, with a page cache, a clock and a DRBD module of its own."""

    restarts: tuple[str, ...] = ("reboot: Restarting system", "sysrq: Resetting")

    def __init__(
        self, spec: LabSpec, name: str, folder: Path, memory: Path, namespace: Namespace, nics: list[Nic]
    ) -> None:
        self._spec, self._name, self._folder = spec, name, folder
        self._memory, self._namespace, self._nics = memory / name, namespace, nics
        self._process = Process(folder / "process")

    def prepare(self) -> None:
        """The data disk has one blank partition. Its label permits Quorate to use it as the default data device."""
        data = self._folder / "data.img"
        if not data.exists():
            new = data.with_suffix(".new")
            run("truncate", f"--size={self._spec.data_bytes}", new)
            run("sfdisk", "--quiet", new, input="label: gpt\nname=quorate-data, type=linux\n")
            new.rename(data)

    def start(self, boot: Boot) -> None:
        assert boot.linux, "a lab with kernels has one"
        self._memory.mkdir(parents=True, exist_ok=True)
        # A higher priority than other programs of this host, whose load could make the machines look dead.
        argv: list[str | Path] = ["nice", "--adjustment=-6"]
        memory = self._spec.machine(self._name).memory or self._spec.memory
        argv += self._namespace.argv(boot.linux, "umid=uml", f"uml_dir={self._memory}", f"mem={memory}")
        argv += [f"ubd0={self._folder / 'root.cow'},{boot.image}", f"ubd1={self._folder / 'data.img'}"]
        argv += [f"ubd2r={self._folder / 'seed.tar'}", "root=/dev/ubda", "rw", *boot.options]
        # Console 0 writes to the file `console`; the other consoles are off.
        argv += ["con=null", "con0=null,fd:1", "ssl=null", "init=/etc/quorate-lab/init", "panic=1", "quiet"]
        # A kernel that restarts in place would find its taps still open. The firmware (`bmc.restart`) starts a new one.
        argv.append("noreboot")
        for number, nic in enumerate(self._nics):
            argv.append(f"vec{number}:transport=tap,ifname={nic.port},depth=128,gro=1,mac={nic.mac}")
        environment = {"TMPDIR": str(self._memory), "PATH": os.environ["PATH"], "HOME": "/"}
        self._process.start(argv, self._folder / "console", environment)

    def kill(self) -> None:
        self._process.kill()

    def freeze(self) -> None:
        self._process.signal(signal.SIGSTOP)

    def thaw(self) -> None:
        self._process.signal(signal.SIGCONT)

    def erase(self) -> None:
        for disk in ("root.cow", "data.img"):
            (self._folder / disk).unlink(missing_ok=True)
