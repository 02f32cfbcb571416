"""The failures of a place for backups (`quorate.node.backups.targets`), with advice for the operator."""

from quorate.errors import QuorateError
from quorate.node.backups import targets
from quorate.node.backups.targets import IO_TIMEOUT, Target

__all__ = ["IO_TIMEOUT", "Stalled", "Target", "TargetFailed"]

INCOMPLETE = "A backup that was being made is incomplete and doesn't count. Earlier ones are unchanged."


class TargetFailed(QuorateError, targets.TargetFailed):
    """The target can't be read or written."""


class Stalled(TargetFailed, targets.Stalled):
    """The target doesn't answer."""

    def __init__(self, target: Target, todo: str) -> None:
        what = f"this target hasn't answered for {target.patience:g} s"
        super().__init__(what, where=str(target.folder), means=INCOMPLETE, todo=todo)
