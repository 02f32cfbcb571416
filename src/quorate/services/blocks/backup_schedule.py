"""Scheduled backups: timers on the database's hosts, and the programs that they start.

One makes backups, the other copies all changes since then about every minute. The timers run on all of these hosts. The
programs do nothing where the database isn't active, and read in the target what was done. So no state has to follow the
database to another host. In a Galera cluster it is active on all of them; `quorate.node.backups.turns` chooses one.

A third timer, on the hosts of Glance, copies new images.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from quorate.cluster.keys import backup_places
from quorate.cluster.model import Backup, Cluster, Database
from quorate.services.blocks import backup_target
from quorate.services.blocks.backup_target import SSH_HOSTS, SSH_KEY
from quorate.services.blocks.node_programs import launcher
from quorate.services.parts import File, Part, Secret, Unit

TIMER, SERVICE = "quorate-backup.timer", "quorate-backup.service"
PROGRAMS, FOLDER = "/usr/lib/quorate/backup", "/etc/quorate/backup"
SETTINGS = f"{FOLDER}/schedule.json"
RESULT = "/var/lib/quorate/backup.json"
"""When the latest backup was made, and why the last attempt has failed."""
LOGS_TIMER, LOGS_SERVICE = "quorate-backup-logs.timer", "quorate-backup-logs.service"
LOGS_RESULT = "/var/lib/quorate/backup-logs.json"
"""Until when the target has all changes, and why the last attempt has failed."""
VERIFIED_RESULT = "/var/lib/quorate/backup-verified.json"
"""When this host last found a backup good, and why the last verification has failed."""
IMAGES_TIMER, IMAGES_SERVICE = "quorate-backup-images.timer", "quorate-backup-images.service"
IMAGES_SETTINGS, IMAGES_RESULT = f"{FOLDER}/images.json", "/var/lib/quorate/backup-images.json"
SCRATCH = {"folder": "/var/lib/quorate/weekly", "user": "mysql"}
"""The temporary MariaDB for verifications."""
QUIET = "SyslogLevel=err\nLogLevelMax=notice\n"
"""Otherwise each run would add two lines to the journal, every minute. Errors stay."""
PREFIX = "backup/"
"""The names of secrets that are derived from others: `credentials.derived`."""
PUBLIC_KEY, SIGNING_KEY, HOSTS = f"{PREFIX}public-key", f"{PREFIX}signing-key", f"{PREFIX}ssh-hosts"


def schedule(
    database: Database, cluster: Cluster, server: str, socket: str, states: Mapping[str, str] | None = None
) -> Part:
    """The schedule, if the cluster file has one.

    Args:
        database: the service.
        cluster: its cluster.
        server: MariaDB's systemd unit.
        socket: its socket.
        states: in a Galera cluster, where each host tells the state of its server.
    """
    if not database.backup or not database.backup.every:
        return Part()
    settings = _settings(database.backup, cluster.name) | {"socket": socket, "scratch": SCRATCH}
    address = f"{database.vip.ip}:{database.port}"
    own = {host: _configuration(settings, host, address, states or {}) for host in database.on}
    return _part(database.backup, own, ("scheduled_backup", "scheduled_logs"), _units(server))


def image_schedule(cluster: Cluster, hosts: Sequence[str], mount: str) -> Part:
    """The same for Glance's images in the file system at `mount`, if the database has a schedule."""
    backup = cluster.services.database.backup if cluster.services.database else None
    if not backup or not backup.every:
        return Part()
    settings = _settings(backup, cluster.name) | {"images": {"folder": f"{mount}/images", "mount": mount}}
    own = File(IMAGES_SETTINGS, (json.dumps(settings, indent=1) + "\n",))
    does = "Copy new images to the backups if their store is mounted here"
    units = {
        IMAGES_SERVICE: _service(does, _needs(IMAGES_SETTINGS), "scheduled_images", IMAGES_RESULT, "1d") + QUIET,
        IMAGES_TIMER: _timer("Copy new images to the backups every minute", "1min", "50s"),
    }
    return _part(backup, dict.fromkeys(hosts, own), ("scheduled_images",), units)


def _part(backup: Backup, settings: Mapping[str, File], programs: Sequence[str], units: Mapping[str, str]) -> Part:
    """Programs and their units, on the hosts that have `settings`."""
    timers = [name for name in units if name.endswith(".timer")]
    files = (
        *(launcher(f"{PROGRAMS}/{name}.py", f"backups/{name}") for name in programs),
        *_secrets(backup),
        *(
            File(f"/etc/systemd/system/{name}", (text,), restarts=(name,) if name in timers else ())
            for name, text in units.items()
        ),
    )
    return Part(
        packages=dict.fromkeys(settings, ("rclone",)),
        files={host: (*files, own) for host, own in settings.items()},
        # The services aren't started at boot. They are listed so that systemd reloads a changed file.
        units=dict.fromkeys(settings, tuple(Unit(name, enabled=name in timers) for name in units)),
    )


def _settings(backup: Backup, cluster: str) -> dict[str, Any]:
    assert backup.every
    place = backup_places.parse(backup.to)
    return {
        "cluster": cluster,
        "root": place.path,
        "every": backup.every.total_seconds(),
        "keep": backup.keep.total_seconds() if backup.keep else None,
        "options": backup_target.options(place, backup.endpoint, backup.region),
        "secrets": backup_target.secrets(place),
    }


def _configuration(settings: dict[str, Any], host: str, address: str, states: Mapping[str, str]) -> File:
    if states:
        settings = {**settings, "galera": {"host": host, "address": address, "servers": dict(states)}}
    return File(SETTINGS, (json.dumps(settings, indent=1) + "\n",))


def _secrets(backup: Backup) -> Iterator[File]:
    place = backup_places.parse(backup.to)
    secrets = backup_target.secrets(place)
    private = {
        "public-key": PUBLIC_KEY,
        "signing-key": SIGNING_KEY,
        **({SSH_KEY: SSH_KEY, SSH_HOSTS: HOSTS} if place.kind == "ssh" else {name: name for name in secrets.values()}),
    }
    for name, secret in private.items():
        # Programs that read keys want a line end at the end.
        yield File(f"{FOLDER}/{name}", (Secret(secret), "\n"), mode=0o600)


def _needs(settings: str) -> str:
    return f"""\
# `apply` removes this folder with the schedule, but leaves the units.
ConditionPathExists={settings}
"""


def _service(does: str, dependencies: str, program: str, result: str, longest: str) -> str:
    return f"""\
[Unit]
Description={does}
{dependencies}
[Service]
Type=oneshot
ExecStart=/usr/bin/python3 -ESs {PROGRAMS}/{program}.py {FOLDER} {result}
Nice=10
TimeoutStartSec={longest}
"""


def _timer(does: str, first: str, then: str) -> str:
    return f"""\
[Unit]
Description={does}

[Timer]
OnBootSec={first}
OnUnitInactiveSec={then}
AccuracySec=1s

[Install]
WantedBy=timers.target
"""


def _units(server: str) -> dict[str, str]:
    """The text of the database's units, by name."""
    backup = "Back up the database if a backup is due and the database is active here"
    copy = "Copy the latest changes of the database if it is active here"
    needs = f"""\
{_needs(SETTINGS)}\
# Ends with the server, which doesn't wait for it. Otherwise its open files would delay a switch-over.
PartOf={server}
"""
    return {
        SERVICE: _service(backup, needs, "scheduled_backup", RESULT, "1d"),
        TIMER: _timer("Check every five minutes whether a backup of the database is due", "2min", "5min"),
        LOGS_SERVICE: _service(copy, needs, "scheduled_logs", LOGS_RESULT, "1h") + QUIET,
        LOGS_TIMER: _timer("Copy the latest changes of the database every minute", "1min", "50s"),
    }
