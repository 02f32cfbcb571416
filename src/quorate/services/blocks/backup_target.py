"""How rclone(1) reaches the place for backups: its options, for the operator's machine and for the nodes alike.

Rclone reads them from environment variables. Paths in them may contain `$SECRETS`, the folder with the credentials.
"""

from collections.abc import Mapping

from quorate.cluster.keys.backup_places import Place

SSH_KEY, S3_ID, S3_SECRET = "backup-ssh-key", "backup-s3-id", "backup-s3-secret"
SSH_HOSTS = "backup-ssh-hosts"
"""The host keys of the SSH server, in the format known_hosts(5)."""


def options(place: Place, endpoint: str | None = None, region: str | None = None) -> dict[str, str]:
    """The options without passwords."""
    if place.kind == "ssh":
        return {
            "type": "sftp",
            "host": place.host,
            "port": str(place.port),
            "user": place.user,
            "key_file": f"$SECRETS/{SSH_KEY}",
            "known_hosts_file": f"$SECRETS/{SSH_HOSTS}",
            # It would run commands on the server, which may permit only SFTP.
            "shell_type": "none",
            "disable_hashcheck": "true",
            "set_modtime": "false",
        }
    return {
        "type": "s3",
        "provider": "Other" if endpoint else "AWS",
        "endpoint": endpoint or "",
        "region": region or "",
        # The access key may be limited to the objects of one bucket.
        "no_check_bucket": "true",
        # 10000 of these are the largest object: 312 GiB. Two are in memory.
        "chunk_size": "32Mi",
        "upload_concurrency": "2",
    }


def secrets(place: Place) -> Mapping[str, str]:
    """The options that are passwords, with the name of the secret."""
    return {"access_key_id": S3_ID, "secret_access_key": S3_SECRET} if place.kind == "s3" else {}
