"""Signed descriptions of what is in a target, as JSON.

Everyone with the public key can encrypt data. But only the owner of a signing key can make a description that Quorate
accepts, and it has the checksums of the data.

The operator signs with the secret key, which no host gets. Hosts sign with the key of the schedule. So they can't
check the description of an operator's backup, and never delete such a backup. Both sides continue the lists of changes
and images, so both sign these with the key of the schedule.
"""

from __future__ import annotations

import hashlib
import hmac
import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from quorate.node.shared.errors import Failed

FORMAT = 1
ANOTHER = "Name another backup; `quorate backup list` shows them."


class Unusable(Failed):
    """A backup can't be used. A host reports only the problem; the operator's subclass has the advice, too."""

    def __init__(self, what: str, *, where: str = "", means: str = "", todo: str = "") -> None:
        super().__init__(f"{where}: {what}" if where else what)


@dataclass(frozen=True)
class Keys:
    """The keys that one side has. After a rotation, each field has several lines: the first is in use, and all count.

    Any signing key counts with any public key, because a host gets their two files one after the other.
    """

    public: str
    schedule: bytes = field(repr=False)
    secret: bytes = field(default=b"", repr=False)
    """Empty on a host."""
    unusable: type[Unusable] = Unusable
    """The error that this side raises."""

    @property
    def recipient(self) -> str:
        """The public key for new data."""
        return self.public.split()[0]

    def seal(self, content: Mapping[str, object], *, for_schedule: bool = False) -> bytes:
        """The signed description. `for_schedule`: hosts can check it, and replace it."""
        whole = {"format": FORMAT, "key": self.recipient, **content}
        signing = self.secret if self.secret and not for_schedule else self.schedule
        return json.dumps({**whole, "signature": sign(signing.split()[0], whole)}, indent=1).encode()

    def unseal(self, text: bytes, where: str, *, by_schedule: bool = True) -> dict[str, Any]:
        """The content of a description. `by_schedule`: a host may have signed it. Raises Unusable."""
        try:
            whole = json.loads(text)
            signature, format_, public = whole.pop("signature"), whole["format"], whole["key"]
        except (ValueError, KeyError, AttributeError, TypeError):
            raise self.unusable("this isn't a backup that Quorate has made", where=where, todo=ANOTHER) from None
        if format_ != FORMAT:
            what = "a newer release of Quorate has made this backup"
            raise self.unusable(what, where=where, todo="Use that release.")
        if public not in self.public.split():
            raise self.unusable(
                "this backup was made with another key",
                where=where,
                means="It can't be decrypted with the key in the state folder.",
                todo="Copy the key with which it was made to `secrets/backup-key` in the state folder. To keep the "
                "present key too, name the copy `backup-key.retired-N`, with a free number N.",
            )
        accepted = self.secret.split() + (self.schedule.split() if by_schedule else [])
        if not any(hmac.compare_digest(json.dumps(signature), json.dumps(sign(each, whole))) for each in accepted):
            raise self.unusable("this backup's description was changed after it was made", where=where, todo=ANOTHER)
        return {name: value for name, value in whole.items() if name not in ("format", "key")}

    def opened(self, text: bytes) -> dict[str, Any]:
        """The same, but empty if this side can't accept it."""
        try:
            return self.unseal(text, "")
        except Unusable:
            return {}


def sign(key: bytes, content: Mapping[str, object]) -> str:
    """A code that only an owner of the key can make."""
    text = json.dumps(content, sort_keys=True).encode()
    return hmac.new(hashlib.sha256(b"quorate backup\0" + key).digest(), text, "sha256").hexdigest()
