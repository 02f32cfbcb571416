"""Makes a new lock. All functions ask the package index, and raise QuorateError.

OpenStack's constraints of a stable release keep other projects' libraries as they were, even with known
vulnerabilities. So a renewal takes the patch releases of all packages.
"""

import hashlib
import re
import tempfile
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit

from packaging.requirements import Requirement
from packaging.utils import canonicalize_name
from packaging.version import InvalidVersion, Version

from quorate.environments import uv
from quorate.environments.lock import Lock, Package, shipped
from quorate.environments.projects import BY_DATE, REQUIREMENTS
from quorate.errors import InputError, QuorateError


def renew(old: Lock) -> Lock:
    """The newest services of the release, and the newest patch release of each library. Pins stay."""
    pins = _pins(old)
    free = {*BY_DATE, *_services(old), *pins}
    newest = {each.name: Version(each.version) for each in (*old.packages.values(), *old.outdated())}
    series = [f"{name}=={each.major}.{each.minor}.*" for name, each in newest.items() if name not in free]
    return _resolve(old, pins, series, ())


def pin(old: Lock, wanted: Sequence[str]) -> Lock:
    """Each of `wanted` is NAME==VERSION. Other packages change only if they must."""
    pins = _pins(old)
    for each in wanted:
        written, _, version = each.partition("==")
        name = canonicalize_name(written.strip())
        try:
            pins[name] = str(Version(version))
        except InvalidVersion:
            raise InputError(f"{each!r} isn't NAME==VERSION", todo="Write it like `nova==33.0.2`.") from None
        if name not in old.packages:
            raise InputError(f"no service needs {name!r}", todo="`quorate packages list` shows the names.")
        if (series := _services(old).get(name)) and not series.specifier.contains(pins[name], prereleases=True):
            raise InputError(f"{each} isn't part of OpenStack {old.release.name}", todo=f"Choose within {series}.")
    return _resolve(old, pins, (), old.packages.values())


def unpin(old: Lock, written: Sequence[str]) -> Lock:
    """These packages get the versions of Quorate's own lock."""
    pins, usual = _pins(old), dict[str, str]()
    for name in dict.fromkeys(map(canonicalize_name, written)):
        if not pins.pop(name, None):
            raise InputError(f"{name!r} isn't pinned", todo="`quorate packages list` shows the pins.")
        usual[name] = shipped(old.release).packages.get(name, old.packages[name]).version
    return _resolve(old, pins, _exactly(usual), old.packages.values())


def _pins(lock: Lock) -> dict[str, str]:
    return {name: each.version for name, each in lock.packages.items() if each.is_pinned}


def _services(lock: Lock) -> dict[str, Requirement]:
    found = (Requirement(each) for own in REQUIREMENTS[lock.release].values() for each in own)
    return {each.name: each for each in found if each.specifier}


def _resolve(old: Lock, pins: Mapping[str, str], limits: Iterable[str], preferred: Iterable[Package]) -> Lock:
    """A version that was locked before keeps its hashes, whatever the index says now."""
    projects, known = REQUIREMENTS[old.release], (*shipped(old.release).packages.values(), *old.packages.values())
    hashes = {(each.name, each.version): each.hashes for each in known}
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        (folder / "all.txt").write_text("\n".join(f"{each.name}=={each.version}" for each in preferred))
        everything = (each for own in projects.values() for each in own)
        versions = _versions(_compile(folder, "all.txt", everything, [*limits, *_exactly(pins)]))
        needs = {
            project: _versions(_compile(folder, f"{project}.txt", own, _exactly(versions)))
            for project, own in projects.items()
        }
        if new := dict(versions.items() - hashes.keys()):
            for each in tomllib.loads(_compile(folder, "pylock.toml", _exactly(new), (), "--no-deps"))["packages"]:
                files = each.get("wheels") or [each["sdist"]]
                hashes[each["name"], each["version"]] = tuple(sorted({_hash(each["name"], it, folder) for it in files}))
    packages = {
        name: Package(name, version, hashes[name, version], (*(it for it in needs if name in needs[it]),), name in pins)
        for name, version in versions.items()
    }
    return Lock(old.release, packages)


def _compile(folder: Path, output: str, wanted: Iterable[str], limits: Iterable[str], *options: str) -> str:
    """The versions that `output` has already are preferred."""
    (folder / "wanted").write_text("\n".join(wanted))
    (folder / "limits").write_text("\n".join(limits))
    words = (folder / "wanted", f"--constraints={(folder / 'limits').as_uri()}", f"--output-file={folder / output}")
    uv.pip(folder, "compile", *words, *options, what="no new lock can be made", todo="Check the versions.")
    return (folder / output).read_text()


def _exactly(versions: Mapping[str, str]) -> list[str]:
    """`==1.0` would also accept a site's own build, `1.0+fix`."""
    return [f"{name}==={version}" for name, version in versions.items()]


def _versions(requirements: str) -> dict[str, str]:
    return dict(re.findall(r"^([\w-]+)==(\S+)", requirements, re.MULTILINE))


def _hash(name: str, file: Mapping[str, Any], folder: Path) -> str:
    """A folder of wheels lists no hashes."""
    if listed := file.get("hashes", {}).get("sha256"):
        return str(listed)
    if (url := urlsplit(file.get("url", "file:"))).scheme != "file":
        raise QuorateError(f"the index has no SHA-256 hash of {name}", todo="Use an index that lists them.")
    return hashlib.sha256((folder / file.get("path", unquote(url.path))).read_bytes()).hexdigest()
