#!/usr/bin/python3
"""cinder-backup, which keeps trying to set up its store.

Cinder's loop ends at the first error. After a power cut of the site, the store may start later than the controllers.
"""

from importlib import import_module
from typing import Any

from quorate.node.patches.targets import wraps

program = import_module("cinder.cmd.backup")  # first, because it patches the standard library
Done = import_module("oslo_service.loopingcall").LoopingCallDone


@wraps("cinder.backup.manager", "BackupManager._setup_backup_driver(self, ctxt)")
def attempt(set_up: Any, self: Any, context: object) -> None:
    """A turn of the loop. Only success ends it."""
    try:
        set_up(self, context)
    except Done:
        raise
    except Exception:
        program.logging.getLogger("cinder.backup").exception("The store of backups isn't usable yet")


@wraps("cinder.service", "Service.__init__(self, ...)")
def create(original: Any, /, *arguments: Any, **options: Any) -> None:
    """The manager's module can't be imported before the program has registered its objects."""
    attempt.install()
    original(*arguments, **options)


create.install()
program.main()
