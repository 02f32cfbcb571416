"""A hook of MkDocs: makes pages of the README, and of all files outside docs/ that the manual links to.

So the same relative links work in a repository's browser and in the built manual, and MkDocs validates them all.
"""

import posixpath
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).parents[1]
LINK = re.compile(r"(?<=\]\()(?![a-z]+:)([^)#\s]+)")
"""The path in a relative link."""
OUTSIDE = "repository/"


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Adds the pages."""
    pending = ["README.md", *(f"docs/{each.src_uri}" for each in files.documentation_pages())]
    seen = set(pending)
    while pending:
        path = pending.pop()
        if not path.startswith("docs/"):
            files.append(File.generated(config, _page(path), content=_content(path)))
        for link in LINK.findall((ROOT / path).read_text()) if path.endswith(".md") else ():
            target = _resolved(link, path)
            if not (ROOT / target).exists():
                raise PluginError(f"{path} links to {target}, which doesn't exist")
            if target not in seen and not target.startswith("docs/"):
                seen.add(target)
                pending.append(target)
    return files


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Lets the links of a page lead to pages."""
    uri = page.file.src_uri
    path = "README.md" if uri == "index.md" else uri.removeprefix(OUTSIDE) if uri.startswith(OUTSIDE) else f"docs/{uri}"
    if not (ROOT / path).is_file():  # the page shows source code
        return markdown
    folder = posixpath.dirname(uri) or "."
    return LINK.sub(lambda link: posixpath.relpath(_page(_resolved(link[1], path)), folder), markdown)


def _resolved(link: str, path: str) -> str:
    return posixpath.normpath(posixpath.join(posixpath.dirname(path), link))


def _page(path: str) -> str:
    """The place in the manual of a file of the repository."""
    if path.startswith("docs/"):
        return path.removeprefix("docs/")
    return "index.md" if path == "README.md" else f"{OUTSIDE}{path.removesuffix('.md')}.md"


def _content(path: str) -> str:
    """Markdown as it is; any other file, or each file of a folder, as a block of code."""
    whole = ROOT / path
    if path.endswith(".md"):
        return whole.read_text()
    parts = sorted(each for each in whole.rglob("*") if each.is_file()) if whole.is_dir() else [whole]
    return "".join(f"# `{each.relative_to(ROOT)}`\n\n`````\n{each.read_text()}\n`````\n\n" for each in parts)
