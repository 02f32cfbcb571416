"""The names of all options that OpenStack's projects document, to find misspelt ones.

`PROJECT-options.txt` in a service's folder has a line for each section: [SECTION] OPTION... A release in a virtual
environment has `PROJECT-options-RELEASE.txt`. Plugins and drivers may have more options.
"""

import difflib
import pathlib
import re
from collections.abc import Collection, Iterator, Mapping
from functools import cache

from quorate.cluster.findings import Path, Problem, Severity, quoted, suggestion
from quorate.cluster.releases import DEFAULT, EPOXY, GAZPACHO, Release

SIMILAR = 0.75
"""The similarity from which an unknown section counts as a misspelt one, according to `difflib`."""
IN_BRACKETS = re.compile(
    r"glance\.(import_filtering_opts\.\w+|\w+\.(image_import_plugins|extra_properties))"
    r"|cinder\..+\.powermax_(port_groups|array_tag_list)"
)
"""The lists that must have the form `[a,b]`, as `PROJECT.SECTION.OPTION`. The samples don't show this."""
RENAMED = {
    EPOXY: {},
    GAZPACHO: {"cache.socket_timeout": "memcache_socket_timeout", "ml2.project_network_types": "tenant_network_types"},
}
"""New names of options that Quorate sets by their old ones."""


@cache
def options(project: str, release: Release = DEFAULT) -> Mapping[str, Mapping[str, bool]]:
    """By section and name: whether an option can occur several times."""
    suffix = f"-{release.name}" if release.environment else ""
    files = pathlib.Path(__file__).parents[1].glob(f"*/{project}-options{suffix}.txt")
    lines = (line.split() for file in files for line in file.read_text(encoding="utf-8").splitlines()[1:])
    return {section[1:-1]: {name.rstrip("*"): name.endswith("*") for name in names} for section, *names in lines}


def is_multiple(project: str, release: Release, section: str, option: str) -> bool:
    """Whether each item of a list has a line of its own."""
    return options(project, release).get(section, {}).get(option.replace("-", "_"), False)


def misspelt(project: str, release: Release, path: Path, own_sections: Collection[str]) -> Iterator[Problem]:
    """A warning about an option that isn't documented. `path` ends with section and option; `own_sections` are the
    site's, such as the back ends of Cinder.
    """
    section, option = (str(word) for word in path[-2:])
    known = options(project, release)
    name = next((each for each in known if each.lower() == section.lower()), None)
    if name is None:
        near = difflib.get_close_matches(section, known, 1, SIMILAR)
        if near and section not in own_sections:
            what = f"{project} documents no section {quoted(section)}"
            todo = f"Did you mean {quoted(near[0])}?"
            yield Problem("unknown-section", path[:-1], what, todo=todo, at_key=True, severity=Severity.WARNING)
    elif option.replace("-", "_") not in known[name]:
        what = f"{project} documents no option {quoted(option)} in the section {quoted(name)}"
        means = "Services ignore unknown options. A plugin may use it."
        todo = suggestion(option, known[name]) if difflib.get_close_matches(option, known[name], 1) else ""
        yield Problem("unknown-option", path, what, means, todo, at_key=True, severity=Severity.WARNING)
