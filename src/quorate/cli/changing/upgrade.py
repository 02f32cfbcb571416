"""`quorate upgrade`: package updates of the whole cloud, one host at a time; or the next release (`release`)."""

import asyncio
from collections.abc import Sequence
from typing import Annotated

import typer

from quorate import terminal
from quorate.cli.backups import backup
from quorate.cli.changing import effects, release
from quorate.cli.changing.routine import require_host
from quorate.cli.progress import progress
from quorate.cli.site import ClusterFile, Yes
from quorate.cloud.releasing.procedure import Upgrade
from quorate.cloud.upgrade import Stuck, announce, carry_out
from quorate.errors import InputError, Refused
from quorate.live.effects import Effect
from quorate.operations.upgrading import Candidate
from quorate.site import DEFAULT_FILE, Site
from quorate.site.locks import only_one


def upgrade(
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show the updates and the blockers.")] = False,
    backup_to: Annotated[str | None, typer.Option(metavar="FOLDER", help="As `--to` of `quorate backup`.")] = None,
    no_backup: Annotated[bool, typer.Option("--no-backup", help="Make no backup first.")] = False,
    yes: Yes = False,
    file: ClusterFile = DEFAULT_FILE,
    host: Annotated[
        list[str] | None, typer.Option("--host", metavar="NAME", help="Only this host. Can be repeated.")
    ] = None,
    stop_servers: Annotated[
        bool, typer.Option("--stop-servers", help="Restart the servers that can't move, with their host.")
    ] = False,
    revert: Annotated[
        bool, typer.Option("--revert", help="Return to the previous Python packages of the same release.")
    ] = False,
    reversible: Annotated[
        bool, typer.Option("--reversible", help="In a change of the release: stop before the point of no return.")
    ] = False,
) -> None:
    """Install package updates on all hosts, one at a time, with a reboot where it is needed.

    A host with servers that can't move is left out, and the exit status is 1.

    If the cluster file names the next release of OpenStack, change to that instead.
    A dry run then also copies that release to the controllers, to run its checks.
    """
    site = Site.open(file)
    for name in host or ():
        require_host(site, name, "--host")
    database = site.cluster.services.database
    backup_hosts = database.on if database and not no_backup else ()

    def back_up() -> None:
        if backup_hosts:
            backup.make(site, backup_to)

    with only_one(site.enter()):
        if change := Upgrade.due(site, progress()):
            if host or stop_servers or revert:
                what = "`--host`, `--stop-servers` and `--revert` don't apply to a change of the release"
                raise InputError(what, todo="Omit them. To take an upgrade back, name the old release in the file.")
            release.change(change, backup_hosts, back_up, dry_run=dry_run, yes=yes, reversible=reversible)
            return
        if reversible:
            what = f"the cloud has no other release than {site.cluster.openstack}"
            raise InputError(what, where="--reversible", todo="Omit this option for updates of packages.")
        plan = asyncio.run(
            announce(site, backup_hosts, host or (), _Terminal(), progress(), stop_servers=stop_servers, revert=revert)
        )
        if not plan.due and not plan.left_out:
            terminal.out("No host has updates to install.")
        left_out = plan.left_out
        if plan.due and not dry_run:
            if not yes:
                typer.confirm("Upgrade these hosts?", abort=True)
            back_up()
            left_out = {**left_out, **asyncio.run(carry_out(site, plan, progress()))}
            terminal.out(
                f"Upgraded: {', '.join(each.name for each in plan.due if each.name not in left_out) or 'no host'}."
            )
    if left_out:
        raise Refused(
            "\n".join(["servers keep hosts from their upgrade:", *_lines(left_out)]),
            means="These hosts are in service, and still need their updates or their reboot.",
            todo="Solve that, and run this command again. Or restart the servers with their host: "
            f"`quorate upgrade --host {next(iter(left_out))} --stop-servers`",
        )


def _lines(stuck: Stuck) -> list[str]:
    return [f"  - {name}: the server {server} {why}" for name, own in stuck.items() for server, why in own.items()]


class _Terminal:
    """See `quorate.cloud.upgrade.Operator`."""

    def updates(self, found: Sequence[Candidate]) -> None:
        alike: dict[tuple[str, ...], list[str]] = {}
        for each in found:
            lines = [f"{name} {old or '(new)'} -> {new}" for name, (old, new) in sorted(each.updates.versions.items())]
            lines += [f"{name} is kept back by apt" for name in each.updates.kept_back]
            lines += each.environment.lines if each.environment else []
            lines += ["continues an unfinished upgrade"] * each.has_begun + ["reboots"] * each.reboots
            if lines:
                alike.setdefault(tuple(lines), []).append(each.name)
        for text, names in alike.items():
            terminal.out(", ".join(names), *text, sep="\n  ")

    def stuck(self, restarted: Stuck, left_out: Stuck) -> None:
        if restarted:
            terminal.out(
                "These servers can't move. They are stopped, and start again with their host:",
                *_lines(restarted),
                sep="\n",
            )
        if left_out:
            terminal.out("These servers can't move, so their hosts are left out:", *_lines(left_out), sep="\n")

    def effects(self, expected: Sequence[Effect]) -> None:
        effects.show(expected)
