"""A target on another machine (`quorate.node.backups.rclone`), with advice for the operator, and fast lists."""

from collections.abc import Callable, Mapping

from quorate.backup.targets import INCOMPLETE, Stalled, TargetFailed
from quorate.node.backups import rclone
from quorate.node.backups.targets import Target, Url


class Remote(rclone.Remote):
    """A folder that rclone reaches. `hint` turns rclone's message into what the user can do, or an empty text."""

    def __init__(self, folder: Url, root: str, environment: Mapping[str, str], hint: Callable[[str], str]) -> None:
        super().__init__(folder, root, environment)
        self.hint = hint

    def failed(self, reason: str) -> TargetFailed:
        """The error for a message of rclone."""
        todo = self.hint(reason) or "Solve this, or name another target. Then run the command again."
        return TargetFailed(f"this target can't be used: {reason}", where=str(self.folder), means=INCOMPLETE, todo=todo)

    def stalled(self) -> Stalled:
        """The error for a missing answer."""
        return Stalled(self, "Check its machine and the network, then run the same command again.")

    async def view(self, path: str, *files: str) -> Target:
        """Reads all lists and these small files below a folder at once."""
        sizes = {f"{path}/{each['Path']}": int(each["Size"]) for each in await self.entries(path, "--recursive")}
        texts = await self.texts(path, *(f"**/{name}" for name in files)) if files else {}
        return _View(self, sizes, {f"{path}/{name}": text for name, text in texts.items()})


class _View(Remote):
    """What was in a folder at one moment. Other files are still read from the target."""

    def __init__(self, target: Remote, sizes: Mapping[str, int], texts: Mapping[str, bytes]) -> None:
        super().__init__(Url(target.folder), target.root, target.environment, target.hint)
        self.patience, self._sizes, self._texts = target.patience, sizes, texts

    async def names(self, path: str, days: int = 0) -> list[str]:
        if days:
            return await super().names(path, days)
        inside = (each.removeprefix(f"{path}/") for each in self._sizes if each.startswith(f"{path}/"))
        return sorted({each.partition("/")[0] for each in inside})

    async def size(self, path: str) -> int:
        if path not in self._sizes:
            raise FileNotFoundError(path)
        return self._sizes[path]

    async def read(self, path: str) -> bytes:
        if path in self._texts:
            return self._texts[path]
        await self.size(path)
        return await super().read(path)

    async def texts(self, path: str, *files: str) -> dict[str, bytes]:
        return await Target.texts(self, path, *files)
