"""Small records about secrets, as JSON in the state folder. They have names, and no values."""

from dataclasses import dataclass
from pathlib import Path
from typing import Generic, TypeVar

from pydantic import TypeAdapter, ValidationError

from quorate.credentials.secrets import replace_file
from quorate.errors import InputError

Content = TypeVar("Content")


@dataclass(frozen=True)
class Record(Generic[Content]):
    """A file that is replaced atomically. Raises InputError."""

    path: Path
    form: TypeAdapter[Content]
    repair: str
    """What to do if it is damaged."""

    def read(self) -> Content | None:
        """None if it doesn't exist."""
        try:
            return self.form.validate_json(self.path.read_bytes())
        except FileNotFoundError:
            return None
        except OSError as error:
            raise InputError(f"can't read this file: {error.strerror}", where=str(self.path)) from None
        except ValidationError:
            raise InputError("this file is damaged", where=str(self.path), todo=self.repair) from None

    def write(self, content: Content) -> None:
        """Leaves an equal file alone."""
        try:
            if content != self.read():
                replace_file(self.path, self.form.dump_json(content, indent=1))
        except OSError as error:
            raise InputError(f"can't write this file: {error.strerror}", where=str(self.path)) from None
