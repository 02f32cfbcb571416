"""Stores of images, volumes and backups of volumes: checks of their keys, which have the same form.

A store is `drbd`, `ceph`, or the name of another one with its options: `{rbd: {rbd_pool: volumes}}`. These are those of
Glance or Cinder. NFS has two of Quorate's own, `export` and `mount_options`.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Annotated

from pydantic import BeforeValidator

from quorate.cluster.findings import quoted, suggestion
from quorate.cluster.keys.values import kind, within, wrong
from quorate.cluster.model import Store

IMAGE_FOLDER = PurePosixPath("/var/lib/quorate/image")
"""The mount point of an image store on NFS."""


@dataclass(frozen=True)
class Stores:
    """The stores that a service supports. A call checks a written value."""

    what: str
    """A store in messages."""
    external: tuple[str, ...]
    example: str
    program: str
    """The program whose options they have."""
    file: str
    """Its configuration file, which can have secrets."""
    of_nfs: Callable[[Mapping[str, str]], None] = lambda _options: None
    """Further checks of the options of `nfs`."""
    driver: str = "(?!)"
    """A pattern for other names, those of drivers."""
    built_in: tuple[str, ...] = ("drbd", "ceph")
    """The stores without options."""
    section: str = "main"
    """The section of `file` with the options."""

    def __call__(self, value: object) -> Store:
        """The store. Raises a finding for any other value."""
        if value in self.built_in:
            return Store(kind=str(value))
        either = "".join(f"`{name}` or " for name in self.built_in)
        todo = f"Write {either}one of {', '.join(self.external)} with its options: `{self.example}`."
        if not isinstance(value, dict) or len(value) != 1:
            second = tuple(value)[1:2] if isinstance(value, dict) else ()
            what = f"this is {kind(value)}, but must be {either}one store with its options"
            raise wrong("bad-store", what, todo, at=second, at_key=bool(second))
        ((name, options),) = value.items()
        with within(name):
            return self._external(name, options, todo)

    def _external(self, name: str, options: object, todo: str) -> Store:
        if name in self.built_in:
            raise wrong("bad-store", f"`{name}` has no options here", f"Write only `{name}`.", at_key=True)
        if name not in self.external and not re.fullmatch(self.driver, name, re.ASCII):
            known = [*self.built_in, *self.external]
            raise wrong("unknown-word", f"{quoted(name)} is not {self.what}", suggestion(name, known), at_key=True)
        no_text = wrong("bad-store", f"the options of {name} must be a mapping from option names to text", todo)
        if not isinstance(options, dict):
            raise no_text
        for option, given in options.items():
            with within(option):
                if not isinstance(given, str):
                    raise no_text
                self._check(option, given)
        if name == "nfs":
            _check_export(options)
            self.of_nfs(options)
        return Store(kind=name, options=options)

    def _check(self, option: str, given: str) -> None:
        if not re.fullmatch(r"[a-z0-9_]+", option):
            todo = f"{self.program}'s documentation lists the options of each store."
            raise wrong("bad-store", f"{quoted(option)} is not a valid option for {self.program}", todo, at_key=True)
        if not given.isprintable():
            raise wrong("bad-store", f"the value of {quoted(option)} must be one line of visible characters")
        if re.search("password|secret(?!_uuid)|_key$", option):
            means = "Cluster files are copied, mailed and committed, which would expose it."
            section = f"{{{self.section}: {{{option}: {{secret: NAME}}}}}}"
            todo = f"Write `settings: {{{self.file}: {section}}}` for the service."
            raise wrong(
                "secret-in-file", f"a cluster file must not contain secrets such as {quoted(option)}", todo, means
            )


def _check_export(options: Mapping[str, str]) -> None:
    """Checks the export and its mount options (nfs(5))."""
    if not re.fullmatch(r"[^\s:/]+:/\S*|\[[0-9a-fA-F:]+\]:/\S*", options.get("export", "")):
        todo = "Write `export: SERVER:/PATH`, with the path from exports(5) on the NFS server."
        raise wrong("bad-store", "nfs needs the option `export`, the folder to mount", todo, at=("export",))
    if re.search(r"\b(nfs)?vers=[23]\b", options.get("mount_options", "")):
        means = "Older versions need a port mapper on every node, which listens on all networks."
        todo = "Write `nfsvers=4.2` in `mount_options`."
        raise wrong("bad-store", "the store needs NFS 4 or newer", todo, means, at=("mount_options",))


def _images_on_export(options: Mapping[str, str]) -> None:
    """Checks that Glance stores images on the export: its options can name other folders."""
    folders = [("filesystem_store_datadir", options.get("filesystem_store_datadir", str(IMAGE_FOLDER)))]
    if several := options.get("filesystem_store_datadirs"):  # each FOLDER or FOLDER:PRIORITY
        folders += [("filesystem_store_datadirs", re.sub(r":\d*$", "", each.strip())) for each in several.split(",")]
    for option, folder in folders:
        path = PurePosixPath(folder)
        if not path.is_relative_to(IMAGE_FOLDER) or ".." in path.parts:
            what = f"{quoted(option)} is outside `{IMAGE_FOLDER}`, the mount point of the NFS export"
            means = "Glance would store images on the local disk of one node, where the other nodes can't read them."
            raise wrong("bad-store", what, f"Remove it, or write a folder under `{IMAGE_FOLDER}`.", means, at=(option,))


IMAGES = Stores(
    what="an image store",
    external=("nfs", "rbd", "s3", "swift"),
    example="{rbd: {rbd_store_pool: images}}",
    program="Glance",
    file="glance-api.conf",
    of_nfs=_images_on_export,
)
VOLUMES = Stores(
    what="a store of volumes or a driver of Cinder",
    external=("nfs", "rbd"),
    example="{rbd: {rbd_pool: volumes}}",
    program="Cinder",
    file="cinder.conf",
    driver=r"cinder\.volume\.drivers(\.\w+)+",
)
VOLUME_BACKUPS = Stores(
    what="a store for backups of volumes",
    external=("nfs", "rbd", "s3", "swift"),
    example='{nfs: {export: "10.20.0.90:/backups"}}',
    program="Cinder",
    file="cinder.conf",
    built_in=("ceph",),
    section="DEFAULT",
)

Images = Annotated[Store | None, BeforeValidator(IMAGES)]
Volumes = Annotated[Store | None, BeforeValidator(VOLUMES)]
VolumeBackups = Annotated[Store | None, BeforeValidator(VOLUME_BACKUPS)]
