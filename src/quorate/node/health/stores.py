"""The test of each kind of store (`quorate.services.blocks.watched_stores`)."""

import configparser
import functools
import glob
from collections.abc import Callable, Mapping
from importlib import import_module
from typing import Any

from quorate.node.health import ceph, nfs
from quorate.node.health.checks import LIMIT
from quorate.node.inspection.files import read
from quorate.node.shared.errors import Failed
from quorate.node.shared.pings import Pings

Store = Mapping[str, Any]


def test(store: Store) -> Callable[[], Any]:
    """The function for a `Check`."""
    if store["kind"] == "ceph":
        return ceph.Client(store).read
    return functools.partial({"nfs": nfs.read, "s3": _s3, "iscsi": _iscsi}[store["kind"]], store)


def _s3(store: Store) -> None:
    """Lists one object, with the options and keys in the service's own configuration."""
    files = configparser.ConfigParser(interpolation=None, strict=False)
    files.read(store["files"])
    own = {word: files.get(store["section"], name, fallback="") for word, name in store["options"].items()}
    own = {word: value.strip("\"'").replace("$$", "$") for word, value in own.items()}
    errors, bucket = import_module("botocore.exceptions"), own.pop("bucket") or "volumebackups"
    try:
        _s3_client(**own).list_objects(Bucket=bucket, MaxKeys=1)
    except (errors.ConnectTimeoutError, errors.ReadTimeoutError, errors.EndpointConnectionError):
        raise TimeoutError("no connection, or no answer") from None
    except errors.ProxyConnectionError:  # its message may have a password
        raise TimeoutError("no connection to the proxy") from None
    except errors.ClientError as error:
        if (code := error.response["Error"]["Code"]) != "NoSuchBucket":  # the first upload creates it
            raise Failed(code) from None


@functools.lru_cache(maxsize=2)
def _s3_client(url: str, key: str, secret: str, ca: str, region: str = "", verify: str = "", **proxies: str) -> Any:
    if not (url and key and secret):  # the library would search for others, also at a metadata address
        raise Failed("the service's configuration lacks its URL or its keys")
    limits = {"connect_timeout": LIMIT, "read_timeout": LIMIT, "retries": {"total_max_attempts": 1}}
    settings = import_module("botocore.config").Config(**limits, proxies={k: v for k, v in proxies.items() if v})
    session = import_module("botocore.session").get_session()
    return session.create_client(
        "s3",
        endpoint_url=url if "://" in url else f"http://{url}",
        aws_access_key_id=key,
        aws_secret_access_key=secret,
        region_name=region or None,
        verify=verify.lower() != "false" and (ca or True),
        config=settings,
    )


def _iscsi(store: Store) -> None:
    """A failed session is no lost path: the cause may be the target, and other hosts may have no session to compare."""
    pings = Pings({"": [store["server"]]})
    for _ in range(int(2 * LIMIT) - 1):
        if not pings.seen:
            pings.round(0.5)
    if not pings.seen:
        raise TimeoutError("no answer to pings")
    if any(read(each).strip() == "FAILED" for each in glob.glob("/sys/class/iscsi_session/*/state")):
        raise Failed("an iSCSI session has failed")
