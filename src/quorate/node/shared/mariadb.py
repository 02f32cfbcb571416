"""The command line of MariaDB's clients, for all programs on a node and all commands over SSH."""

SOCKET = "/run/mysqld/mysqld.sock"


def login(socket: str = SOCKET) -> tuple[str, ...]:
    """The first options of any client, such as `mariadb-dump`: root at a socket, whatever the host's option files say.

    Without TLS: since MariaDB 11.4, a client rejects a certificate whose CA it doesn't know.
    """
    return ("--no-defaults", "--skip-ssl", "--user=root", f"--socket={socket}")


def client(socket: str = SOCKET) -> tuple[str, ...]:
    """`mariadb`. It reads and writes UTF-8, and prints rows with tabs between the columns, without a header."""
    form = ("--batch", "--skip-column-names", "--default-character-set=utf8mb4")
    return ("mariadb", *login(socket), "--connect-timeout=5", *form)


CLIENT = client()
"""For the database that the services use."""
