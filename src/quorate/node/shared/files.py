"""Writes files as root, also into folders of a service's account: a list in JSON on stdin, `{}` on stdout.

Such an account can rename everything in its folder, and put links there, at any moment. So a path may lead to another
file from one system call to the next. Here, the folder is opened once, and links in it aren't followed. The new file
has a name that nobody can predict, gets its owner and mode by its descriptor, and then replaces the old file. Readers
see the old or the new content, also after a power failure.

For each file the list has path, content (Base64), mode, owner and group. Missing folders are created. After a failure
the files before are complete.
"""

import errno
import os

FOLDER = os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC
NEW = os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW | os.O_CLOEXEC


def write(path: str, content: bytes, mode: int, owner: "tuple[int, int] | None" = None) -> None:
    """Replaces a file, durably. `owner` has the numbers of user and group; None: the file gets those of its folder."""
    folder = open_folder(os.path.dirname(path))
    try:
        about = os.fstat(folder)
        replace(folder, os.path.basename(path), content, mode, owner or (about.st_uid, about.st_gid), folder)
        os.fsync(folder)
    finally:
        os.close(folder)


def replace(folder: int, name: str, content: bytes, mode: int, owner: "tuple[int, int]", beside: int) -> None:
    """Replaces a file in an open folder. Until it is complete, it is in the folder `beside`, on the same disk."""
    new = f".quorate-{os.urandom(8).hex()}"
    file = os.open(new, NEW, 0o600, dir_fd=beside)
    try:
        with os.fdopen(file, "wb") as stream:
            stream.write(content)
            stream.flush()
            os.fchown(file, *owner)
            os.fchmod(file, mode)
            os.fsync(file)
        os.replace(new, name, src_dir_fd=beside, dst_dir_fd=folder)
    except BaseException:
        os.unlink(new, dir_fd=beside)
        raise


def open_folder(path: str) -> int:
    """Opens a folder, and creates it if it is missing.

    An administrator may have replaced a folder by a link, for example to another disk. So links are followed where only
    root, or the present user, can make them.

    Raises:
        OSError: a folder that others can write to has a link in the place of the next one.
    """
    folder, reached = os.open("/", FOLDER), ""
    for name in filter(None, path.split("/")):
        about, above = os.fstat(folder), folder
        others = about.st_uid not in (0, os.geteuid()) or about.st_mode & 0o022
        reached += f"/{name}"
        try:
            try:
                folder = _enter(name, above, reached, bool(others))
            except FileNotFoundError:
                os.mkdir(name, 0o755, dir_fd=above)
                folder = _enter(name, above, reached, bool(others))
        finally:
            os.close(above)
    return folder


def _enter(name: str, above: int, path: str, others: bool) -> int:
    try:
        return os.open(name, FOLDER | (os.O_NOFOLLOW if others else 0), dir_fd=above)
    except OSError as error:
        if others and error.errno in (errno.ELOOP, errno.ENOTDIR):
            why = "is a link or a file, where root needs a folder. Others can write there, so root follows no link"
            raise OSError(error.errno, why, path) from None
        raise


def main() -> None:
    """Reads the list and writes its files. An interrupted connection leaves half a list, and changes nothing."""
    import base64
    import grp
    import json
    import pwd
    import sys

    try:
        files = json.load(sys.stdin)
    except ValueError:
        sys.exit("the request is incomplete")
    for file in files:
        try:
            owner = pwd.getpwnam(file["owner"]).pw_uid, grp.getgrnam(file["group"]).gr_gid
        except KeyError:
            sys.exit(f"{file['path']}: there is no user or group `{file['owner']}:{file['group']}`")
        try:
            write(file["path"], base64.b64decode(file["content"]), file["mode"], owner)
        except OSError as error:
            sys.exit(f"{error.filename or file['path']}: {error.strerror}")
    print("{}")


if __name__ == "__main__":
    main()
