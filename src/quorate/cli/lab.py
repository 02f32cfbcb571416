"""`quorate lab`: a copy of the cluster on this machine, made of virtual machines, to test failures on."""

import dataclasses
import enum
import json
import os
from collections.abc import Iterator, Mapping
from ipaddress import IPv4Interface, IPv4Network
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.table import Table

from quorate.cli import clouds
from quorate.cli.facility import Twin
from quorate.cli.progress import progress
from quorate.cli.site import DEFAULT_FILE, ClusterFile, Format, Output, Site, read_file
from quorate.cluster.model import Cluster, Host, Services
from quorate.cluster.twin import twin
from quorate.design.model import Design, HostDesign
from quorate.errors import InputError
from quorate.lab import BmcSpec, Lab, LabSpec, LinkSpec, MachineSpec, NetworkSpec, SoftwareSpec
from quorate.lab.machine import Condition
from quorate.lab.spec import BMC_SECONDS
from quorate.proof.dependencies.damage import Damage

app = typer.Typer(help="Run a copy of the cluster on this machine, to test failures on.", no_args_is_help=True)


def register(commands: typer.Typer) -> None:
    """Adds the commands."""
    commands.add_typer(app, name="lab")


COMPUTE_MEMORY = "3G"
"""The memory of a compute node: QEMU emulates the servers, and each takes 200 MB and more."""
EXTERNAL = IPv4Network("198.19.0.0/16")
"""The addresses of provider networks. Sites don't route this range (RFC 2544)."""
NO_EFFECT = "no effect, everything that depends on it is redundant"
NodeArgument = Annotated[str, typer.Argument(help="A node of the cluster file.", metavar="NODE")]


class Power(enum.StrEnum):
    """Actions on a machine's power."""

    ON = "on"
    OFF = "off"
    RESET = "reset"


class LinkAction(enum.StrEnum):
    """Actions on a machine's link."""

    CUT = "cut"
    HEAL = "heal"


@app.command()
def up(
    file: ClusterFile = DEFAULT_FILE,
    bare: Annotated[bool, typer.Option("--bare", help="Install only Debian and sshd on the nodes.")] = False,
    site: Annotated[
        Path | None, typer.Option("--as", metavar="FILE", help="Create the lab from the cluster file of a real site.")
    ] = None,
    bmc_delay: Annotated[
        float, typer.Option(metavar="SECONDS", min=0, max=60, help="The time that a BMC takes for each answer.")
    ] = BMC_SECONDS,
) -> None:
    """Start the lab, or restore it to the state described by the cluster file."""
    bring_up(Site.open(_twin_of(site) if site else file), bare=bare, bmc_delay=bmc_delay)


def _twin_of(path: Path) -> Path:
    """The cluster file for a site's lab: the site's own if the lab supports all of it, else an adapted copy."""
    made = twin(read_file(path), str(path))
    if not made.changes:
        return path
    beside = path.with_suffix(".twin.yaml")
    try:
        beside.write_text(made.text)
    except OSError as error:
        raise InputError(f"the twin's cluster file can't be written: {error.strerror}", where=str(beside)) from None
    console = Console(highlight=False, soft_wrap=True)
    console.print(
        f"The lab uses {beside}, made from {path}. From now on use --file {beside}. Differences:", markup=False
    )
    for change in made.changes:
        console.print(f"  {change}", markup=False)
    return beside


def bring_up(site: Site, *, bare: bool = False, bmc_delay: float = BMC_SECONDS) -> None:
    """Creates missing secrets and certificates and starts the lab. Raises LabError."""
    site.make_secrets()
    site.secrets.create(f"bmc-{name}" for name in site.cluster.compute_nodes)
    clouds.write(site)
    site.lab.up(spec_of(site, bare=bare).model_copy(update={"bmc_seconds": bmc_delay}), progress())


@app.command()
def down(file: ClusterFile = DEFAULT_FILE) -> None:
    """Stop and remove the lab. The downloaded image stays in the cache."""
    # Not Site.open: a lab must go down even when its cluster file has been broken or removed since.
    lab = Lab(file.with_suffix(".quorate").absolute() / "lab")
    with progress().phase("Lab down"):
        lab.down()


@app.command()
def status(file: ClusterFile = DEFAULT_FILE, output: Output = Format.TEXT) -> None:
    """Show the state of every machine. Exit status 1 unless all are running."""
    site = Site.open(file)
    machines = site.lab.status()
    if output is Format.JSON:
        print(json.dumps([dataclasses.asdict(machine) for machine in machines], indent=2))
    else:
        console = Console()
        table = Table("Machine", "Power and system", "Address", "BMC", "Cut off from", box=None)
        for machine in machines:
            colour = "green" if machine.condition is Condition.RUNNING else "red"
            bmc = "answers" if machine.bmc else "[red]dead[/red]"
            condition = f"[{colour}]{machine.condition}[/{colour}]"
            table.add_row(machine.name, condition, machine.address, bmc, ", ".join(machine.cut) or "-")
        console.print(table)
        if failed := site.lab.damage.parts:
            console.print(f"\nFailed: {', '.join(failed)}; `quorate lab heal` repairs them.", markup=False)
        for machine in machines:
            if machine.console:
                console.print(f"\nLast lines of {machine.name}'s console:", markup=False)
                console.print("\n".join(machine.console), markup=False, highlight=False)
    raise typer.Exit(0 if all(machine.condition is Condition.RUNNING for machine in machines) else 1)


@app.command(context_settings={"ignore_unknown_options": True})
def ssh(
    node: NodeArgument,
    command: Annotated[list[str] | None, typer.Argument(help="The command. Without one, a shell is opened.")] = None,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Run a command on a node of the lab, or open a shell."""
    site = _with_node(file, node).enter()
    os.execvp("ssh", site.lab.ssh_argv(node, tuple(command or ())))


@app.command(context_settings={"ignore_unknown_options": True})
def run(
    command: Annotated[list[str], typer.Argument(help="A command on this machine, with its arguments.")],
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Run a command on this machine in the lab's network, for example an OpenStack client."""
    site = Site.open(file)
    site.lab.enter()
    try:
        os.execvpe(command[0], command, {**os.environ, **clouds.environment(site)})
    except OSError as error:
        raise InputError(f"can't run this command: {error.strerror}", where=command[0]) from None


@app.command()
def console(
    node: NodeArgument,
    follow: Annotated[bool, typer.Option("--follow", "-F", help="Keep printing new output.")] = False,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Print the console of a node: messages of its kernel and systemd."""
    path = _with_node(file, node).lab.machine(node).console
    options = ["-n", "+1", *(["-F"] if follow else [])]
    os.execvp("tail", ["tail", *options, str(path)])


@app.command()
def power(action: Power, node: NodeArgument, file: ClusterFile = DEFAULT_FILE) -> None:
    """Switch a node on, cut its power, or power-cycle it."""
    lab = _with_node(file, node).lab
    if action is not Power.ON:
        lab.power_off(node)
    if action is not Power.OFF:
        lab.power_on(node)


@app.command()
def link(
    action: LinkAction,
    node: NodeArgument,
    network: Annotated[str, typer.Argument(help="A network of the cluster file, or `bmc`.", metavar="NETWORK")],
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Cut a node's link to a network, as if the cable was unplugged, or restore it."""
    site = _with_node(file, node)
    known = [*site.cluster.all_hosts[node].links, *site.cluster.provider_interfaces(node), "bmc"]
    if network not in known:
        raise InputError(f"{node} has no link to `{network}`", where=str(file), todo=f"name one of: {', '.join(known)}")
    site.lab.connect(node, network, action is LinkAction.HEAL)


@app.command()
def fail(
    parts: Annotated[list[str], typer.Argument(help="Parts of the facility, or nodes.", metavar="PART...")],
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Let a power feed, a rack, a switch, a BMC or another part fail, with everything that depends on it alone."""
    site = Site.open(file)
    twin_ = Twin(site)
    names = twin_.standing.parts(parts, where="lab fail")
    _tell(f"{' and '.join(names)} failed", twin_.let_fail(names), NO_EFFECT)


@app.command()
def heal(
    parts: Annotated[list[str] | None, typer.Argument(help="The parts to repair.", show_default="all")] = None,
    file: ClusterFile = DEFAULT_FILE,
) -> None:
    """Repair failed parts. Nodes that lost power while they were on start again."""
    site = Site.open(file)
    twin_ = Twin(site)
    if not parts:
        site.lab.undo_faults()
    for part in parts or ():
        if part not in twin_.failed:
            failed = ", ".join(twin_.failed)
            raise InputError(f"`{part}` has not failed", where="lab heal", todo=failed and f"name one of: {failed}")
    left = twin_.mend(parts)
    if twin_.failed:
        _tell(f"{' and '.join(twin_.failed)} still failed", left, NO_EFFECT)
    else:
        print("All parts work again.")


def _tell(what: str, damage: Damage, nothing: str) -> None:
    console = Console(highlight=False, soft_wrap=True)
    console.print(f"{what}: {'; '.join(damage.sentences()) or nothing}", markup=False)


def _with_node(file: ClusterFile, node: str) -> Site:
    site = Site.open(file)
    if node not in site.cluster.all_hosts:
        raise InputError(
            f"`{node}` is not a node of the cluster file",
            where=str(file),
            todo=f"name one of: {', '.join(site.cluster.all_hosts)}",
        )
    return site


def spec_of(site: Site, *, bare: bool = False) -> LabSpec:
    """The lab for a site: machines, networks and packages from its cluster file."""
    cluster, packages = site.cluster, _packages(site.design.hosts)
    bmcs = IPv4Network((next(iter(cluster.nodes.values())).bmc.ipmi, 24), strict=False)
    return LabSpec(
        name=cluster.name,
        machines=(*_controllers(site), *_compute_nodes(site, bmcs, bare=bare)),
        networks=(
            *(
                NetworkSpec(name=network.name, client=_client_address(cluster, site.design, network.name))
                for network in cluster.networks.values()
            ),
            *_provider_networks(cluster),
        ),
        bmc_network=NetworkSpec(name="bmc", client=IPv4Interface((bmcs[-2], bmcs.prefixlen))),
        packages=() if bare else packages,
        offline=packages if bare else (),
        memory=_memory(cluster.services),
        # The label's partition table and LVM's own take less than that; the file is sparse.
        data_bytes=sum(volume.size for volume in site.design.volumes) + (1 << 30),
    )


def _packages(hosts: Mapping[str, HostDesign]) -> tuple[str, ...]:
    return tuple(sorted({package for host in hosts.values() for package in host.packages}))


def _controllers(site: Site) -> Iterator[MachineSpec]:
    for node in site.cluster.nodes.values():
        bmc = BmcSpec(address=node.bmc.ipmi, user=node.bmc.user, password_file=site.secrets.path(f"bmc-{node.name}"))
        has_switch = bool(site.cluster.provider_interfaces(node.name))
        yield MachineSpec(name=node.name, links=_links(site.cluster, node), bmc=bmc, has_switch=has_switch)


def _compute_nodes(site: Site, bmcs: IPv4Network, *, bare: bool) -> Iterator[MachineSpec]:
    """They have an image of their own. Their BMCs get free addresses, because the cluster doesn't use them."""
    packages = _packages(site.design.compute_hosts)
    software = SoftwareSpec(packages=() if bare else packages, offline=packages if bare else ())
    taken = {node.bmc.ipmi for node in site.cluster.nodes.values()}
    free = (address for address in map(bmcs.__getitem__, range(127, 0, -1)) if address not in taken)
    for node, address in zip(site.cluster.compute_nodes.values(), free, strict=False):
        bmc = BmcSpec(address=address, user="admin", password_file=site.secrets.path(f"bmc-{node.name}"))
        yield MachineSpec(
            name=node.name,
            links=_links(site.cluster, node),
            bmc=bmc,
            software=software,
            memory=COMPUTE_MEMORY,
            has_switch=True,
        )


def _links(cluster: Cluster, host: Host) -> tuple[LinkSpec, ...]:
    links = [LinkSpec(network=name, address=each.address, nic=each.nic or name) for name, each in host.links.items()]
    interfaces = cluster.provider_interfaces(host.name).items()
    return (*links, *(LinkSpec(network=name, address=None, nic=nic) for name, nic in interfaces))


def _provider_networks(cluster: Cluster) -> Iterator[NetworkSpec]:
    """The provider networks. This host has the first address of a network on each, as its gateway."""
    networks = cluster.services.network.provider_networks if cluster.services.network else ()
    for name, network in zip(networks, EXTERNAL.subnets(new_prefix=24), strict=False):
        yield NetworkSpec(name=name, client=IPv4Interface((network[1], network.prefixlen)))


def _memory(services: Services) -> str:
    """The memory of a machine. It takes only what its programs use."""
    if services.compute or services.network or services.block_storage or services.orchestration:
        return "4G"
    return "1G" if list(services.declared()) == ["database"] else "2G"


def _client_address(cluster: Cluster, design: Design, network: str) -> IPv4Interface:
    """The address of the operator and the clients on a network: the highest free one."""
    cidr = cluster.networks[network].cidr
    taken = {host.address_on(network) for host in cluster.all_hosts.values() if network in host.links}
    taken |= {service.address for service in design.services.values()}
    free = next(address for address in reversed(list(cidr.hosts())) if address not in taken)
    return IPv4Interface((free, cidr.prefixlen))
