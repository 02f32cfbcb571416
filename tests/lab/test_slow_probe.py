"""A data node that boots so slowly that the probe of its database times out."""

import pytest

from .conftest import Site, await_that

FOLDER = "/usr/lib/ocf/resource.d/quorate"
SLOW = f"""\
#!/bin/sh
if [ "$1" = monitor ] && [ ! -e /run/was-slow ]; then touch /run/was-slow; sleep 90; fi
exec {FOLDER}/mariadb.real "$@"
"""
"""The agent, whose first monitor after a boot takes longer than a probe may."""
INSTALL = (
    f'mv {FOLDER}/mariadb {FOLDER}/mariadb.real; printf %s "$1" > {FOLDER}/mariadb; chmod 755 {FOLDER}/mariadb; sync'
)


@pytest.mark.long
def test_a_probe_that_times_out_does_not_stop_the_healthy_database(site: Site) -> None:
    active, other = site.pair()
    server = ("systemctl", "show", "--property=MainPID,ActiveEnterTimestampMonotonic", "mariadb.service")
    before = site.on(active, *server)
    site.on(other, "sh", "-c", INSTALL, "sh", SLOW)
    try:
        site.quorate("lab", "power", "reset", other)

        def has_failed() -> bool:
            failed = site.json("status", status=None)["failed_actions"]
            return any(each.startswith(f"database-mariadb_monitor_0 on {other}") for each in failed)

        await_that(has_failed, "the probe has timed out", limit=400)
    finally:
        site.on(other, "mv", f"{FOLDER}/mariadb.real", f"{FOLDER}/mariadb")
        site.on("ctl3", "crm_resource", "--cleanup")
    site.await_ready()
    assert site.on(active, *server) == before, "it was restarted"
