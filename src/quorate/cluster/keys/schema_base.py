"""The base class of all sections of the cluster file, as written."""

from typing import Any

from pydantic import BaseModel, ConfigDict, model_validator


class Written(BaseModel):
    """Strict: a value of another type and an unknown key are errors. `null` is an empty mapping."""

    model_config = ConfigDict(extra="forbid", frozen=True, strict=True)

    @classmethod
    def keys(cls) -> list[str]:
        """The keys as written in the file."""
        return [body.alias or name for name, body in cls.model_fields.items()]

    @model_validator(mode="before")
    @classmethod
    def _null_is_empty(cls, data: Any) -> Any:
        return {} if data is None else data
