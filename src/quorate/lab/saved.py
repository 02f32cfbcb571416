"""Saved copies of a lab of containers: the disks of its machines and its Ceph, and the files that belong to them.

Memory isn't saved. All machines lose their power at the same moment, so the copy is that of a power failure, from which
the cluster recovers by itself. After a pause instead, time-outs would expire and nodes would fence each other.

A copy gets its name only when it is complete. It holds the changes to the images, so it needs these in the cache.
"""

import filecmp
import json
import re
import shutil
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

from quorate.errors import InputError, LabError
from quorate.lab.command import run
from quorate.lab.lab import Lab
from quorate.lab.spec import Nodes

FOLDER = "saved-labs"
"""Beside the lab's folder, so `down` leaves it."""
NAME = re.compile(r"\w[\w.-]{0,63}")


class SavedLab:
    """A copy by its name, whether it exists or not. Raises InputError and LabError.

    `state` has patterns for the files beside the lab's folder that belong to it.
    """

    def __init__(self, lab: Lab, name: str, state: Sequence[str]) -> None:
        if not NAME.fullmatch(name):
            todo = "Use up to 64 letters, digits, dots and hyphens, such as `before-upgrade`."
            raise InputError(f"{name!r} can't be the name of a saved lab", todo=todo)
        self._lab, self._state, self._beside = lab, state, lab.folder.parent
        self.folder = self._beside / FOLDER / name
        self.cluster_file = self.folder / "cluster.yaml"

    def save(self, cluster_file: Path) -> None:
        """Halts the lab and copies it, in place of an earlier copy."""
        if self._lab.spec.nodes is not Nodes.CONTAINERS:
            todo = "Without DRBD and NFS: `quorate lab down`, then `quorate lab up --nodes containers`."
            raise InputError("only a lab of containers can be saved", where=str(self._lab.folder), todo=todo)
        self.folder.parent.mkdir(mode=0o700, exist_ok=True)
        new, old = _emptied(self.folder.with_name(".new")), _emptied(self.folder.with_name(".old"))
        about = {"folder": str(self._beside), "images": _builds(self._lab.images)}
        self._lab.halt()
        _copy(self._lab.folder, new / "lab", "The lab is off. Free some space, or start it with `quorate lab up`.")
        _copy_files(self._files(self._beside), self._beside, new)
        shutil.copy(cluster_file, new / self.cluster_file.name)
        (new / "saved.json").write_text(json.dumps(about, indent=2))
        if self.folder.exists():
            self.folder.replace(old)
        new.rename(self.folder)
        shutil.rmtree(old)

    def restore(self) -> Path | None:
        """Puts the copy in place of the lab, halted. Returns a folder with the replaced state, if that differed."""
        origin = self._require_usable()
        new = _emptied(self._lab.folder.with_suffix(".new"))
        _copy(self.folder / "lab", new, "Nothing was changed. Free some space, and run this command again.")
        description = new / "lab.json"  # it names secrets by their paths
        then, now = (json.dumps(f"{each}/").removesuffix('"') for each in (origin, self._beside))
        description.write_text(description.read_text().replace(then, now))
        self._lab.halt()
        replaced, old = self._restore_state(), _emptied(self._lab.folder.with_suffix(".old"))
        if self._lab.folder.exists():  # not `down`: while there is no lab, commands go to the real cluster
            self._lab.folder.replace(old)
        new.rename(self._lab.folder)
        shutil.rmtree(old)
        return replaced

    def _require_usable(self) -> str:
        """Returns the folder in which the lab was when it was saved."""
        try:
            about = json.loads((self.folder / "saved.json").read_text())
        except FileNotFoundError:
            names = ", ".join(sorted(each.parent.name for each in self.folder.parent.glob("[!.]*/saved.json")))
            todo = f"Name one of: {names}." if names else "`quorate lab save NAME` saves one."
            raise InputError("there is no such saved lab", where=str(self.folder), todo=todo) from None
        if about["images"] != _builds(map(Path, about["images"])):
            raise LabError(
                "an image of this saved lab was deleted or built again",
                where=str(self.folder),
                means="The saved disks hold only the changes to that image. Nothing was changed.",
                todo="Build a new lab, and save it with `--replace`.",
            )
        return str(about["folder"])

    def _restore_state(self) -> Path | None:
        """Deletes nothing, because a real site may use the same secrets."""
        saved, aside = self._files(self.folder), None
        differing = {
            each
            for each in self._files(self._beside)
            if each not in saved or not filecmp.cmp(self._beside / each, self.folder / each, shallow=False)
        }
        if differing:
            aside = Path(tempfile.mkdtemp(prefix="before-lab-restore-", dir=self._beside))
            _copy_files(differing, self._beside, aside)
        for each in differing - saved:
            (self._beside / each).unlink()
        _copy_files(saved, self.folder, self._beside)
        return aside

    def _files(self, folder: Path) -> set[Path]:
        return {each.relative_to(folder) for pattern in self._state for each in folder.glob(pattern) if each.is_file()}


def _builds(images: Iterable[Path]) -> dict[str, int]:
    """When each image was built. Another build has the same path, but may have other versions of packages."""
    return {str(each): each.stat().st_mtime_ns for each in images if each.exists()}


def _emptied(folder: Path) -> Path:
    """An interrupted command may have left files there."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(mode=0o700)
    return folder


def _copy(source: Path, target: Path, todo: str) -> None:
    """With holes, and with the devices and attributes by which an overlay marks deleted files."""
    try:
        run("cp", "--archive", "--preserve=xattr", "--reflink=auto", "--no-target-directory", source, target)
    except LabError as error:
        shutil.rmtree(target, ignore_errors=True)
        raise LabError(error.what.partition("\n")[0], where=str(target), todo=todo) from None


def _copy_files(names: Iterable[Path], source: Path, target: Path) -> None:
    for name in names:
        (target / name).parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        shutil.copy2(source / name, target / name)
