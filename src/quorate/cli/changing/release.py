"""`quorate upgrade` if the cluster file names another release of OpenStack than the cloud has."""

from collections.abc import Callable, Sequence

import typer

from quorate import terminal
from quorate.cli.changing import effects
from quorate.cloud.releasing import checks
from quorate.cloud.releasing.procedure import Upgrade
from quorate.errors import Refused
from quorate.live.effects import by_service


def change(
    upgrade: Upgrade,
    backup_hosts: Sequence[str],
    back_up: Callable[[], None],
    *,
    dry_run: bool,
    yes: bool,
    reversible: bool,
) -> None:
    """Announces the upgrade, and begins it, continues it or takes it back."""
    old, new, standing = upgrade.route.old.name, upgrade.route.new.name, upgrade.standing
    if reversible and standing.is_final:
        raise Refused("the upgrade has passed its point of no return", where="--reversible", todo="Omit this option.")
    (_announce_return if upgrade.goes_back else _announce)(upgrade)
    if not upgrade.goes_back and (dry_run or not standing.goal):
        _show(upgrade.examine(backup_hosts))
    if dry_run:
        return
    if not yes:
        typer.confirm("Continue?", abort=True)
    if upgrade.goes_back:
        upgrade.take_back()
        terminal.out(f"The cloud runs OpenStack {old} again.")
        return
    if not standing.is_final:
        back_up()
        upgrade.begin()
        upgrade.shown.note(f"The point of no return follows. After it, the cloud can't go back to {old}.")
        if reversible or not (yes or typer.confirm("Pass it?")):
            terminal.out(f"Paused. `quorate upgrade` continues. To go back, first write `openstack: {old}`.")
            return
    terminal.warn(*upgrade.finish())
    terminal.out(f"The cloud runs OpenStack {new}.")


def _announce(upgrade: Upgrade) -> None:
    route, standing = upgrade.route, upgrade.standing
    terminal.out(
        f"OpenStack {route.old.name} -> {route.new.name}{', continued' * bool(standing.goal)}",
        *(each.title for each in upgrade.stages(reversible=True)),
        f"-- point of no return{', passed' * standing.is_final} --",
        *(each.title for each in upgrade.stages(reversible=False)),
        *["compute nodes; their servers keep running"] * bool(upgrade.site.design.compute_hosts),
        "remaining migrations",
        sep="\n  ",
    )


def _announce_return(upgrade: Upgrade) -> None:
    design, services = upgrade.site.design, upgrade.standing.services(upgrade.route.new.name)
    terminal.out(f"Back to OpenStack {upgrade.route.old.name}: {', '.join(services) or 'the remaining restarts'}")
    effects.show(by_service(design, checks.of_restarts(design, services)))


def _show(found: checks.Findings) -> None:
    terminal.warn(*dict.fromkeys(found.warnings))
    if found.effects:
        effects.show(found.effects)
    if found.blockers:
        what = "\n  - ".join(["the upgrade is blocked:", *dict.fromkeys(found.blockers)])
        raise Refused(what, means="No service was changed.", todo="Solve that, and run this command again.")
