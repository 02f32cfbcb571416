"""`quorate examples`: writes the example cluster files, which are a part of this package."""

from importlib import resources
from pathlib import Path
from typing import Annotated

import typer

from quorate import terminal
from quorate.errors import InputError


def _packaged() -> dict[str, str]:
    """The example files by name."""
    found = resources.files("quorate").joinpath("examples").iterdir()
    return {each.name: each.read_text(encoding="utf-8") for each in found if each.name.endswith((".yaml", ".py"))}


def examples(
    folder: Annotated[Path, typer.Argument(help="The folder. It is created if it doesn't exist.")] = Path("examples"),
) -> None:
    """Write example cluster files to a folder.

    A file that exists and differs is never replaced.
    """
    files = _packaged()
    try:
        there = {name: (folder / name).read_text(encoding="utf-8") for name in files if (folder / name).exists()}
        if changed := sorted(name for name, text in there.items() if text != files[name]):
            raise InputError(
                f"{', '.join(changed)} would be replaced, and no file was written",
                where=str(folder),
                todo="Name another folder: `quorate examples FOLDER`.",
            )
        folder.mkdir(parents=True, exist_ok=True)
        for name in files.keys() - there.keys():
            (folder / name).write_text(files[name], encoding="utf-8")
    except (OSError, UnicodeDecodeError) as error:
        reason = error.strerror if isinstance(error, OSError) else "a file with an example's name isn't text"
        raise InputError(f"can't write the examples: {reason}", where=str(folder)) from None
    width = max(len(str(folder / name)) for name in files)
    for name, text in sorted(files.items()):
        terminal.out(f"{folder / name!s:{width}}  {_subject(text)}")
    terminal.out(f"\nNext: quorate check --file {folder / 'database.yaml'}")


def _subject(text: str) -> str:
    """The first sentence of the comment or docstring at the top."""
    first = text.partition("\n")[0].strip('# "')
    return first.partition(": ")[0].partition(". ")[0]
