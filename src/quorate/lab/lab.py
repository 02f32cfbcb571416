"""The whole lab: start, status, failures, removal. Its state is one folder, and `down` removes all of it.

All networks of a lab are in one network namespace, named by a hash of the lab's folder. So two labs can use the same
addresses at the same time, and the copy of a real site keeps the site's addresses and names.

`quorate apply`, `status` and `drill` move their own process into this namespace (`Lab.enter`). From there SSH, IPMI and
the virtual addresses work as on a real site. A proxy for SSH (`ProxyCommand`) would serve neither IPMI nor the clients
of a drill.
"""

import contextlib
import hashlib
import json
import os
import shutil
import stat
import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Interface
from pathlib import Path
from typing import Any, TypeVar

from quorate.errors import LabError
from quorate.lab import access, ceph, container, names, openid
from quorate.lab.command import run
from quorate.lab.duplicate_address import OtherHost
from quorate.lab.machine import Condition, Machine
from quorate.lab.network import Namespace, bridges
from quorate.lab.process import Process
from quorate.lab.software import Software, build_software
from quorate.lab.spec import DamageSpec, DropSpec, LabSpec, Nodes
from quorate.node.shared.waiting import polls
from quorate.progress import Progress, Say

T = TypeVar("T")

BOOT_SECONDS = 120
"""The longest time from power on until SSH answers; about 8 s are usual."""


@dataclass(frozen=True)
class MachineStatus:
    """One machine, as `quorate lab status` shows it."""

    name: str
    condition: Condition
    address: str
    bmc: bool
    """Whether its BMC answers."""
    cut: tuple[str, ...]
    """The networks to which its link is cut."""
    console: tuple[str, ...]
    """The last lines of its console, if it crashed."""


class Lab:
    """A lab by its folder, whether it exists or not. Raises LabError."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder.resolve()
        identity = hashlib.sha256(str(self.folder).encode()).hexdigest()[:8]
        self._memory = Path("/dev/shm") / f"quorate-{identity}"  # noqa: S108  the machines' memory
        self.namespace = Namespace(f"quorate-{identity}")
        self.ssh_config = self.folder.parent / "ssh_config"
        self._other_host = OtherHost(self.namespace, self.folder)
        self._file, self._damage_file = self.folder / "lab.json", self.folder / "damage.json"
        self._processors = Process(self.folder / "processors.process")

    def exists(self) -> bool:
        """Whether there is a lab, complete or not."""
        try:
            return self._file.exists()
        except PermissionError:  # with "no", commands would go to the real cluster
            raise LabError(
                "no permission to read this folder, which may contain a lab",
                where=str(self.folder.parent),
                todo="run the same command as root (sudo)",
            ) from None

    @property
    def spec(self) -> LabSpec:
        """The description of the lab."""
        return LabSpec.model_validate(self._read()["spec"])

    @property
    def images(self) -> set[Path]:
        """The images in the cache that its machines start from."""
        return set(self._built().images.values())

    def machine(self, name: str) -> Machine:
        """The machine of that name."""
        return Machine(self.spec, name, self.folder / name, self._memory, self.namespace)

    def machines(self) -> Iterator[Machine]:
        """All machines."""
        return (self.machine(machine.name) for machine in self.spec.machines)

    def enter(self) -> None:
        """Moves this process into the lab's network namespace."""
        require_root()
        if not self.namespace.exists():
            raise LabError("the lab has no network, as after a reboot", where=str(self.folder), todo="`quorate lab up`")
        self.namespace.enter()

    def resolve_names(self) -> None:
        """Lets this process and its children resolve the lab's DNS names. It can't start machines afterwards."""
        if self.exists() and (self.spec.names or self.spec.public_names):
            names.use(self.folder / "hosts")

    # Start, status, removal

    def up(self, spec: LabSpec, progress: Progress) -> None:
        """Creates the lab, or restores it to the state in `spec`. If interrupted, it ends all processes it started.

        Raises LabError.
        """
        require_root()
        started: list[str] = []
        try:
            software = self._software(spec, progress)
            with progress.phase("Networks and disks") as say:
                if self.exists() and self._read()["spec"].keys() != LabSpec.model_fields.keys():
                    for each in spec.machines:  # those of an earlier release can't read the new description
                        self._bmc(each.name).kill()
                self._save(spec, software)
                self.namespace.up(spec)
                self.undo_faults()
                if parts := self.damage.parts:
                    say(f"repaired: {', '.join(parts)}")
                    started += self.damage.powerless
                    self.set_damage(DamageSpec())
                for name, network in self.namespace.cut_links(spec):
                    say(f"{name}: reconnected to {network}")
                    self.namespace.connect(spec, name, network, True)
                access.write(spec, self.folder, self.ssh_config, self.namespace)
                (self.folder / "hosts").write_text(names.table(os.uname().nodename, spec.names | spec.public_names))
                claim(self._memory)
                for machine in self.machines():
                    machine.prepare()
            store = spec.ceph and ceph.Ceph(spec, self.folder, self.namespace)
            provider = spec.openid and openid.Provider(spec, self.folder, self.namespace)
            with progress.phase(f"Booting {len(spec.machines)} machines ({spec.nodes})") as say:
                if store:
                    store.start(software.images[ceph.FOLDER])
                if provider:
                    provider.start(software.images[openid.FOLDER])
                for machine in self.machines():
                    if machine.condition() is not Condition.RUNNING:
                        started.append(machine.name)
                        machine.power_on(software.boot(machine.name))
                    self._start_bmc(machine.name)
                if spec.nodes is Nodes.KERNELS:
                    self._start_processors()
                self._wait_for_ssh(say)
                if provider:
                    provider.wait()
            if store:
                with progress.phase("Ceph"):
                    store.wait()
        except BaseException:
            for name in started:
                self.machine(name).power_off()
                self._bmc(name).kill()
            if started:
                self._processors.kill()
            if len(started) == len(spec.machines):
                container.remove_all(self.namespace, self.folder)
            raise

    def halt(self) -> None:
        """Ends all processes of the lab, and removes its networks. The disks stay, so `up` can start it again."""
        require_root()
        self._processors.kill()
        for file in self.folder.glob("*/bmc.process"):
            Process(file).kill()
        container.remove_all(self.namespace, self.folder)
        for file in self.folder.glob("*/process"):
            Process(file).kill()
        self._other_host.stop()
        if self.namespace.exists():
            run("ip", "netns", "delete", self.namespace.name)

    def down(self) -> None:
        """Ends all processes and removes all files of the lab, even if it is incomplete."""
        self.halt()
        shutil.rmtree(self._memory, ignore_errors=True)
        self.ssh_config.unlink(missing_ok=True)
        if self.folder.exists():
            _remove(self.folder)

    def status(self) -> list[MachineStatus]:
        """The state of every machine."""
        cut: dict[str, list[str]] = {}
        if self.namespace.exists():
            for name, network in self.namespace.cut_links(self.spec):
                cut.setdefault(name, []).append(network)
        return [
            MachineStatus(
                machine.name,
                condition := machine.condition(),
                str(self.spec.lab_address(machine.name)),
                self._bmc(machine.name).pid() is not None and machine.name not in self.damage.silent,
                tuple(cut.get(machine.name, ())),
                tuple(machine.tail()) if condition in (Condition.PANICKED, Condition.DEAD) else (),
            )
            for machine in self.machines()
        ]

    def ssh_argv(self, name: str, command: tuple[str, ...]) -> list[str]:
        """The arguments of the SSH client, for a command on a machine or a shell."""
        return ["ssh", "-F", str(self.ssh_config), "-q", name, *command]

    # Power

    def power_on(self, name: str) -> None:
        """Switches a machine on; it starts at once. Raises LabError if it has no power."""
        if self.machine(name).is_powerless():
            raise LabError(
                f"no power, because of the failure of {', '.join(self.damage.parts)}",
                where=name,
                todo="`quorate lab heal`",
            )
        self.machine(name).power_on(self._built().boot(name))

    def power_off(self, name: str) -> None:
        """Cuts a machine's power."""
        self.machine(name).power_off()

    def destroy(self) -> None:
        """All machines lose their power, and their disks. `up` starts new, empty ones with the same names."""
        machines = list(self.machines())
        with ThreadPoolExecutor() as pool:
            list(pool.map(Machine.power_off, machines))
        for machine in machines:
            machine.erase()

    def start_if_on(self, name: str) -> None:
        """Starts a machine if its switch is on, as firmware does."""
        if self.exists() and self.machine(name).is_on():
            self.power_on(name)

    def freeze(self, name: str) -> None:
        """Suspends a machine."""
        self.machine(name).freeze()

    def thaw(self, name: str) -> None:
        """Resumes a suspended machine."""
        self.machine(name).thaw()

    def hang(self, name: str) -> None:
        """Suspends the processes of a container. Its kernel still answers. `thaw` resumes them."""
        container.Container(name, self.folder / name, self.namespace).freeze(())

    def suspend_ceph(self, *, suspended: bool) -> None:
        """Suspends or resumes the processes of its Ceph, if it has one."""
        own = container.Container("ceph", self.folder / ceph.FOLDER, self.namespace)
        (own.freeze if suspended else own.thaw)(())

    # Networks

    def connect(self, name: str, network: str, connected: bool, *, carrier: bool = True) -> None:
        """Connects or cuts a machine's link to a network. Raises LabError for the link to the lab's own network."""
        if network == "lab":
            raise LabError("this link can't be cut: Quorate reaches the machine over it", where=name)
        self.namespace.connect(self.spec, name, network, connected, carrier=carrier)

    def drop(self, drops: Sequence[DropSpec]) -> None:
        """Drops these frames on the networks, and no others."""
        self.namespace.drop(self.spec, drops)

    def start_duplicate_address(self, address: IPv4Address) -> None:
        """Starts another host that uses this address, on the network of the address.

        Raises LabError, also if the address belongs to no network.
        """
        for network in self.spec.networks:
            if address in network.client.network:
                interface = IPv4Interface(f"{address}/{network.client.network.prefixlen}")
                return self._other_host.start(bridges(self.spec)[network.name], interface)
        raise LabError(f"{address} isn't on any of the lab's networks", where=str(self.folder))

    def stop_duplicate_address(self) -> None:
        """Removes that host, if there is one."""
        self._other_host.stop()

    # BMCs

    def break_bmc(self, name: str, how: str) -> None:
        """Makes a BMC unreachable (`dead`), or lets it misbehave: a value of `bmc.Behaviour`."""
        if how == "dead":
            self.namespace.set_bmc_reachable(self.spec, name, False)
        else:
            self.bmc_behaviour_file(name).write_text(how)

    def repair_bmc(self, name: str) -> None:
        """Restores a BMC. It stays unreachable if a part that it depends on is broken."""
        self.bmc_behaviour_file(name).unlink(missing_ok=True)
        if name not in self.damage.silent:
            self.namespace.set_bmc_reachable(self.spec, name, True)

    def bmc_behaviour_file(self, name: str) -> Path:
        """The file from which a BMC reads how to misbehave."""
        return self.folder / name / "bmc.manner"

    def outlet_files(self, name: str) -> list[Path]:
        """For each outlet of a machine: a file that exists while it is off."""
        return [self.folder / name / f"outlet-{each.address}.off" for each in self.spec.machine(name).outlets]

    def bmc_log_file(self, name: str) -> Path:
        """The file in which a BMC records power requests."""
        return self.folder / name / "bmc.log"

    def bmc_log(self, name: str) -> list[dict[str, Any]]:
        """The requests that changed a machine's power: `time` (epoch seconds), `client` (address), `action`."""
        file = self.bmc_log_file(name)
        return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []

    # Failures

    def undo_faults(self) -> None:
        """Undoes the faults of an interrupted drill: frozen machines, BMCs, dropped frames, a duplicate address."""
        for machine in self.machines():
            machine.thaw()
            self.repair_bmc(machine.name)
            for file in self.outlet_files(machine.name):
                file.unlink(missing_ok=True)
        self.suspend_ceph(suspended=False)
        self.drop(())
        self.stop_duplicate_address()

    @property
    def damage(self) -> DamageSpec:
        """What is broken now."""
        file = self._damage_file
        return DamageSpec.model_validate_json(file.read_text()) if file.exists() else DamageSpec()

    def set_damage(self, damage: DamageSpec) -> None:
        """Breaks what is in `damage`, and repairs what was broken and isn't in it. Raises LabError.

        Only the difference to the present state is changed. So two failed parts may affect the same machine, and one of
        them can be repaired alone. Machines that regain their power start at once if their switch is on.
        """
        before, spec = self.damage, self.spec
        new = self._damage_file.with_suffix(".new")
        new.write_text(damage.model_dump_json(indent=2))
        new.rename(self._damage_file)
        for these, others, working in ((before, damage, True), (damage, before, False)):
            for name, network in _without(these.cut, others.cut):
                self.connect(name, network, working)
            for name in _without(these.silent, others.silent):
                self.namespace.set_bmc_reachable(spec, name, working)
            for name in _without(these.silent_outlets, others.silent_outlets):
                self.namespace.set_outlets_reachable(spec, name, working)
            for network in _without(these.cut_off, others.cut_off):
                self.namespace.set_clients_connected(spec, network, working)
        for name in _without(damage.powerless, before.powerless):
            self.machine(name).lose_power()
        for name in _without(before.powerless, damage.powerless):
            if self.machine(name).regain_power():
                self.power_on(name)

    # The lab's description, saved in its folder

    def _read(self) -> dict[str, Any]:
        if not self.exists():
            raise LabError("there is no lab", where=str(self.folder), todo="run `quorate lab up`")
        return dict(json.loads(self._file.read_text()))

    def _save(self, spec: LabSpec, software: Software) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        for machine in spec.machines:
            (self.folder / machine.name).mkdir(exist_ok=True)
        new = self._file.with_suffix(".new")
        images = {name: str(path) for name, path in software.images.items()}
        built = {"linux": software.linux and str(software.linux), "options": software.options, "images": images}
        new.write_text(json.dumps({"spec": spec.model_dump(mode="json"), "built": built}, indent=2))
        new.rename(self._file)

    def _built(self) -> Software:
        """The software of the existing lab. In those of earlier releases, all machines have the same image."""
        built = self._read()["built"]
        images = built.get("images") or {machine.name: built["image"] for machine in self.spec.machines}
        linux = built["linux"] and Path(built["linux"])
        return Software(linux, tuple(built["options"]), {name: Path(path) for name, path in images.items()})

    def _software(self, spec: LabSpec, progress: Progress) -> Software:
        """Kernel and images: those of the existing lab, else from the cache, else built now."""
        if self.exists():
            if self.spec.nodes is not spec.nodes:
                raise LabError(
                    f"the nodes of the existing lab are {self.spec.nodes}",
                    where=str(self.folder),
                    todo=f"remove it with `quorate lab down`, then run `quorate lab up --nodes {spec.nodes}`",
                )
            if _fixed(self.spec) != _fixed(spec):
                raise LabError(
                    "the existing lab has other machines, networks or packages than the cluster file",
                    where=str(self.folder),
                    todo="remove it with `quorate lab down`, then run `quorate lab up`",
                )
            software = self._built()
            missing = [path for path in (software.linux, *software.images.values()) if path and not path.exists()]
            if not missing:
                return software
            raise LabError(
                f"{missing[0]} is missing, and the lab's machines can't start without it",
                where=str(self.folder),
                todo="`quorate lab down`, then `quorate lab up`",
            )
        return build_software(spec, progress)

    # Processes

    def _bmc(self, name: str) -> Process:
        return Process(self.folder / name / "bmc.process")

    def _start_bmc(self, name: str) -> None:
        if self._bmc(name).pid() is None:
            argv = self.namespace.argv(sys.executable, "-m", "quorate.lab.bmc", self.folder, name)
            self._bmc(name).start(argv, self.folder / name / "bmc.output")

    def _start_processors(self) -> None:
        if self._processors.pid() is None:
            argv: list[str | Path] = [sys.executable, "-m", "quorate.lab.processors", self.folder]
            self._processors.start(argv, self.folder / "processors.output")

    def _wait_for_ssh(self, say: Say) -> None:
        started = time.monotonic()

        def wait(machine: Machine) -> None:
            self.namespace.enter()  # this thread alone
            address = str(self.spec.lab_address(machine.name))
            for _ in polls(started + BOOT_SECONDS - time.monotonic(), 0.1):
                if access.is_answering(address):
                    return say(f"{machine.name} answers after {time.monotonic() - started:.1f} s")
                if machine.condition() is not Condition.RUNNING:
                    break
            tail = "\n".join(machine.tail())
            raise LabError(
                f"it doesn't boot ({machine.condition()}); the last lines of its console:\n{tail}",
                where=machine.name,
                todo=f"read the whole console with `quorate lab console {machine.name}`",
            )

        with ThreadPoolExecutor() as pool:
            for result in [pool.submit(wait, machine) for machine in self.machines()]:
                result.result()


def _remove(folder: Path) -> None:
    """With the mount option `discard`, each deleted file may wait for the disk. Containers have tens of thousands."""

    def empty(path: str, names: list[str]) -> None:
        for name in names:
            Path(path, name).unlink()

    if not folder.is_symlink():
        with ThreadPoolExecutor(16) as pool:
            for path, _, names in os.walk(folder):
                pool.submit(empty, path, names)
    shutil.rmtree(folder)  # reports the errors


def _without(these: tuple[T, ...], others: tuple[T, ...]) -> list[T]:
    return [each for each in these if each not in others]


def _fixed(spec: LabSpec) -> dict[str, Any]:
    """The part of a spec that an existing lab can't change.

    It can change from `--bare` to complete and back: its image has the same packages, installed or as files.
    """
    fixed = spec.model_dump(
        exclude={"firmware_seconds", "bmc_seconds", "packages", "offline", "public_names", "tunnels_on"}
    )
    for machine in fixed["machines"]:
        del machine["software"]
    software = {machine.name: spec.software(machine.name) for machine in spec.machines}
    return fixed | {"packages": {name: {*each.packages, *each.offline} for name, each in software.items()}}


def require_root() -> None:
    """Raises LabError for other users."""
    if os.geteuid():
        raise LabError(
            "only root can create the lab's network namespaces and devices",
            where="this machine",
            todo="run the same command as root (sudo)",
        )


def claim(folder: Path) -> None:
    """Creates a folder below one where every user can write. Refuses what another user has put in its place."""
    with contextlib.suppress(FileExistsError):
        folder.mkdir(mode=0o700)
    about = folder.lstat()
    if not stat.S_ISDIR(about.st_mode) or about.st_uid != os.geteuid() or about.st_mode & stat.S_IWOTH:
        raise LabError(
            "another user can change this folder, or has made it",
            where=str(folder),
            means="The memory of the lab's machines, which contains secrets, would be there.",
            todo="Remove it, then run `quorate lab up` again.",
        )
