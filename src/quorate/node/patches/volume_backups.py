#!/usr/bin/python3
"""cinder-backup, which keeps trying to set up its store.

Cinder's loop ends at the first error. After a power cut of the site, the store may start later than the controllers.
"""

from importlib import import_module
from typing import Any

program: Any = import_module("cinder.cmd.backup")  # first, because it patches the standard library
Done = import_module("oslo_service.loopingcall").LoopingCallDone
start = program.service.Service.start


def start_patiently(service: Any) -> None:
    """Starts the service, with a loop that only success ends."""
    set_up = service.manager._setup_backup_driver

    def attempt(context: object) -> None:
        try:
            set_up(context)
        except Done:
            raise
        except Exception:
            program.logging.getLogger("cinder.backup").exception("The store of backups isn't usable yet")

    service.manager._setup_backup_driver = attempt
    start(service)


program.service.Service.start = start_patiently
program.main()
