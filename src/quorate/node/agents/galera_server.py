#!/usr/bin/python3 -IS
"""Resource agent `ocf:quorate:galera-server`: a server of a Galera cluster, as a systemd unit.

It differs from `ocf:quorate:mariadb` in its patience. A server may wait for other nodes before it starts, and then copy
all data. During a start Pacemaker begins nothing else in the cluster, not even the start of the server that this one
waits for. So a start ends soon, and a monitor accepts a server that is starting. `galera.state` tells its state, and
HAProxy sends it no clients before it has all data.

A stop is graceful for clients, too. MariaDB itself would end their transactions at once. So the agent first tells
HAProxy to send new connections to another server, and then closes each connection between two of its transactions.
So a pool that tests its connections before use can replace it.
"""

import os

from quorate.node.agents import mariadb, ocf

LEAVING = ocf.Parameter("leaving", "/run/quorate-galera-leaving", "The file that tells galera-state of a planned stop")

START_WAIT = 10
"""Seconds in which most servers start that wait for nothing."""
REDIRECT = 2
"""Seconds for several checks of HAProxy. Pacemaker's other actions delay clients in this time."""
DRAIN = 7
"""Seconds in which transactions can end before a stop, including `REDIRECT`."""

CLIENTS = "information_schema.processlist WHERE host LIKE '%:%'"
CLOSE_IDLE = f"""
BEGIN NOT ATOMIC
    DECLARE deadline DATETIME(3) DEFAULT SYSDATE(3) + INTERVAL {DRAIN} SECOND;
    DECLARE pause DOUBLE DEFAULT {REDIRECT};
    DECLARE CONTINUE HANDLER FOR 1094 BEGIN END;
    WHILE SYSDATE(3) < deadline AND EXISTS (SELECT 1 FROM {CLIENTS}) DO
        DO SLEEP(pause);
        SET pause = 0.11;
        FOR idle IN (
            SELECT id, query_id FROM {CLIENTS} AND command = 'Sleep'
            AND (time_ms BETWEEN 20 AND 50 OR time_ms > IF(SYSDATE(3) < deadline - INTERVAL 1 SECOND, 1000, 20))
            AND id NOT IN (SELECT trx_mysql_thread_id FROM information_schema.innodb_trx)
        ) DO
            IF EXISTS (SELECT 1 FROM {CLIENTS} AND id = idle.id AND query_id = idle.query_id AND command = 'Sleep') THEN
                KILL CONNECTION idle.id;
            END IF;
        END FOR;
    END WHILE;
END
"""  # noqa: S608  constants only
"""Closes the connections without a transaction, until none is left. Error 1094 means that a client was faster.

A client may send a statement before it learns of the end. So a connection is closed when its next use is unlikely: just
after its return to a pool, where it is the last in line, or after a long time without use. In the first milliseconds
the client may only have tested it. In the last second any longer pause is enough, because a server that stops rejects
statements. `innodb_trx` is only refreshed after 0.1 s without a reader.
"""


def start() -> int:
    """Starts the unit, and returns when the server is ready or after `START_WAIT`."""
    accept_connections()  # after an interrupted stop
    if not mariadb.silence(mariadb.SOON):
        return ocf.SUCCESS
    try:
        ocf.start_unit(mariadb.UNIT.value, START_WAIT)
    except TimeoutError:
        ocf.warn(f"{mariadb.UNIT.value} is still starting; `systemctl status` shows what it waits for")
    return ocf.SUCCESS


def stop() -> int:
    """Moves the clients to another server, and stops the unit."""
    # Without a process in the unit, the socket may be that of another server.
    if not ocf.is_empty(mariadb.UNIT.value) and not mariadb.silence(mariadb.SOON) and (problem := drain()):
        ocf.warn(f"transactions of clients may be cut off: {problem}")
    try:
        return mariadb.stop()
    finally:
        accept_connections()


def accept_connections() -> None:
    """Lets HAProxy send new connections to the server whenever it is healthy."""
    if os.path.exists(LEAVING.value):
        os.unlink(LEAVING.value)


def drain() -> str:
    """Waits until the server has no clients, or for `DRAIN`. Returns an error's text: a failed stop means fencing."""
    import subprocess  # here, because it takes long to load

    from quorate.node.shared.mariadb import client

    command = (*client(mariadb.SOCKET.value), "--delimiter=//", "mysql")
    try:
        open(LEAVING.value, "w").close()
        return subprocess.run(
            command, input=CLOSE_IDLE, capture_output=True, text=True, timeout=DRAIN + 3
        ).stderr.strip()
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)


def monitor() -> int:
    """Succeeds if the server sends its greeting, or is starting."""
    try:
        return mariadb.monitor()
    except ocf.ActionFailed as failed:
        if failed.status == ocf.DEGRADED:
            return ocf.SUCCESS
        raise


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "galera-server",
        "A MariaDB server of a Galera cluster, as a systemd unit\n"
        "Starts and stops the unit. A start doesn't wait until the server has all data. A stop lets transactions end.",
        [mariadb.UNIT, mariadb.SOCKET, mariadb.ANSWER, LEAVING],
        [
            ocf.Action("start", start, timeout=60),
            ocf.Action("stop", stop, timeout=60),
            ocf.Action("monitor", monitor, timeout=15, interval=5),
            ocf.Action("validate-all", mariadb.validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
