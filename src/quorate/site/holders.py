"""Which hosts have got which secrets, for `rotate --node`.

A lost host can't be asked, so `apply` notes the names in the state folder before it sends anything. Controllers count
as having all secrets. So do the compute nodes of earlier releases: they had an administrator's password and both CAs.

The names are those that `rotate` takes. A certificate counts as its CA, because only a new CA makes it invalid.
"""

from collections.abc import Collection, Iterable

from pydantic import TypeAdapter

from quorate.credentials import derived, internal, rollover
from quorate.credentials.records import Record
from quorate.design import health
from quorate.services.blocks import backup_schedule
from quorate.services.parts import File, Secret
from quorate.site import HOLDERS, Site

Holders = dict[str, list[str]]


def source(site: Site, name: str) -> str:
    """What must be replaced so that a secret of the design changes."""
    name = rollover.base(name)
    if name.startswith(health.SECRET):
        return health.SECRET
    if name.startswith(internal.SSH):
        return name.removesuffix(".pub")
    if name.startswith(backup_schedule.PREFIX):
        return derived.BASE
    return f"{prefix}ca" if (prefix := site.issuer(name)) else name


def named_in(files: Iterable[File]) -> set[str]:
    """The secrets in these files, by their names in the design."""
    return {piece.name for file in files for piece in file.content if isinstance(piece, Secret)}


def everything(site: Site) -> set[str]:
    """All secrets and CAs of a site."""
    names = named_in(file for host in site.design.all_hosts.values() for file in host.files)
    if site.secrets.path(derived.BASE).exists():  # without a schedule, the design lacks it
        names.add(derived.BASE)
    return {source(site, name) for name in (*names, *site.secret_names())} - {health.SECRET}


def read(site: Site) -> Holders:
    """By host, also for former ones. Raises InputError."""
    whole, found = everything(site), _record(site).read()
    public = {f"{prefix}ca" for prefix in site.authorities}
    if found is None:
        found = {name: [*whole] for name in (*site.cluster.all_hosts, *_earlier_hosts(site))}
    for name, host in site.design.all_hosts.items():
        own = whole if name in site.cluster.nodes else {source(site, each) for each in named_in(host.files) - public}
        found[name] = [*found.get(name, ()), *own & whole]
    return {name: sorted(set(secrets)) for name, secrets in sorted(found.items())}


def note(site: Site, replaced: Collection[str] = ()) -> None:
    """Adds what the design gives to each host, and forgets who had the old values of these. Raises InputError."""
    if replaced:
        _record(site).write({host: sorted({*names} - {*replaced}) for host, names in read(site).items()})
    _record(site).write(read(site))


def _earlier_hosts(site: Site) -> Iterable[str]:
    """Also removed compute nodes, by their certificates from the internal CA."""
    return (each.stem.partition("-")[2] for each in (site.folder / internal.FOLDER).glob("hypervisor-*.pem"))


def _record(site: Site) -> Record[Holders]:
    return Record(site.folder / HOLDERS, TypeAdapter(Holders), "Delete it, and use `quorate rotate --all`.")
