"""Configuration files of oslo.config, with the site's own settings.

Quorate sets some options itself, because the service's failover depends on them. Own settings can replace only those
that are marked with `Default`, and add any others but those in `FIXED`. Some lists keep entries (`oslo_needs`).
"""

import re
from collections.abc import Container, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from quorate.cluster.findings import Path, Problem, Severity, quoted, suggestion
from quorate.cluster.releases import Release
from quorate.services.blocks.own_settings import SECRET, Default, WithOwnSettings, plain, refusal, secret_in_file
from quorate.services.openstack import oslo_needs, oslo_options
from quorate.services.parts import File, Secret

Text = tuple[str | Secret, ...]
Settings = Mapping[str, Mapping[str, str | Text]]
"""An INI file: options by section. A value is a text, or a sequence of texts and secrets."""

FIXED = {
    r"\w+\.((sql_|slave_)?connection|connection_parameters)": "The database moves between nodes, with its address.",
    r"DEFAULT\.(bind_(host|port)|(osapi_\w+|metadata|api)_(listen|listen_port|workers))": "The API runs in uWSGI, "
    "which listens where HAProxy and the firewall expect it. It doesn't read this option.",
    r"DEFAULT\.(host|my_ip)": "Every node has the same file, but its own name and address.",
}
"""Options that a site can't set, even if Quorate doesn't: patterns of `SECTION.OPTION`, with the reason."""
BECAUSE = {
    r"\w+\.(connection_recycle_time|max_retries|db_\w+)": "It limits how long requests hang while the database moves.",
    r"DEFAULT\.use_\w+|\w+\.lock_path": "The units for systemd rely on it.",
    r"cache\..*|\w+\.(cache_time|memcache\w*)": "A lost memcached must neither delay requests nor return old values.",
    r"oslo_messaging_notifications\..*": "No program reads notifications, and they would fill a replicated queue. "
    "The driver `log` is possible, and so is a broker of your own in `transport_url`.",
    r"\w+\.(auth_\w+|cafile|region_name|\w+_domain_name|project_name|username|password|\w*service_\w+|http_\w+)": (
        "The service logs in to Identity with an account that Quorate creates."
    ),
}
"""Why Quorate sets an option that a site can't change: patterns as above."""
BROKERS = "Each program must know all brokers, and use the next one when a broker fails."


@dataclass(frozen=True)
class Own:
    """The rules for a site's own settings of one service."""

    path: str = ""
    """The file for them, if it isn't the main one."""
    files: str = ""
    """A pattern for the names of further files beside the main one, with nothing but own settings."""
    example: str = ""
    """A name that this pattern accepts."""
    fixed: Mapping[str, str] = field(default_factory=dict)
    """More patterns like those of `FIXED`."""


@dataclass(frozen=True)
class OsloSecret(Secret):
    """A secret of the site, as a value of oslo.config. Quorate's own have no characters with a meaning there."""

    def spell(self, value: bytes) -> bytes:
        """The value as written into the file."""
        return oslo_text(value.decode()).encode()


def oslo_text(text: str) -> str:
    """A text so that oslo.config reads the same text. Raises ValueError if its files can't contain it.

    `$` begins a reference to another option, and `\\$` is a dollar sign. One pair of quotes is removed, and blanks
    around a value. Further lines are indented; an empty line would end the value (oslo_config/iniparser.py).
    """
    first, *more = text.replace("$", "\\$").split("\n")
    if any(not line or line != line.strip() for line in more):
        raise ValueError(text)
    if first and (first != first.strip() or (first[0] == first[-1] and first[0] in "\"'")):
        first = f'"{first}"'
    return "\n    ".join([first, *more])


@dataclass(frozen=True)
class Ini:
    """The INI files of a service, as far as a site may change them."""

    service: str
    """Its name in the cluster file."""
    project: str
    """Its name in OpenStack."""
    main: str
    """The name of its main file."""
    settings: Settings
    """What Quorate sets there."""
    brokers: Container[str]
    """The options that Quorate also sets there for the brokers."""
    own: Own
    release: Release

    def read(self, written: Mapping[str, Any], owner: Path = ()) -> tuple[dict[str, Settings], tuple[Problem, ...]]:
        """Own settings by file, without those that have an error; and all problems. `owner` is the path of a host."""
        files: dict[str, dict[str, dict[str, str | Text]]] = {}
        found: list[Problem] = []
        for file, sections in written.items():
            path: Path = (*(owner or ("services", self.service)), "settings", file)
            if file != self.main and not re.fullmatch(self.own.files, file):
                what = f"{quoted(file)} is not a configuration file of {self.service}"
                todo = suggestion(file, filter(None, (self.main, self.own.example)))
                found.append(Problem("unknown-file", path, what, todo=todo, at_key=True))
                continue
            for section, option, value in ((s, o, v) for s, options in sections.items() for o, v in options.items()):
                place = (*path, section, option)
                problems = list(self._problems(path, section, option, sections[section]))
                if not problems and file == self.main:
                    problems += self._unmet(place, sections)
                if all(each.severity is Severity.WARNING for each in problems):
                    written_as = option.replace("-", "_")  # the form that Quorate and oslo.config prefer
                    text = self._written(section, written_as, value)
                    files.setdefault(file, {}).setdefault(section, {})[written_as] = text
                    problems += oslo_options.misspelt(self.project, self.release, place, _words(sections))
                found += problems
        return dict(files), tuple(dict.fromkeys(found))

    def _problems(self, path: Path, section: str, option: str, options: Mapping[str, Any]) -> Iterator[Problem]:
        place, value = (*path, section, option), options[option]
        is_free = path[-1] != self.main or _notifies_elsewhere(section, options)
        if not re.fullmatch(r"\w[\w .:@/+-]*", section):
            yield Problem("bad-setting", place[:-1], f"{quoted(section)} can't be the name of a section", at_key=True)
        elif section != "DEFAULT" and section.upper() == "DEFAULT":
            what = f"there is no section {quoted(section)}"
            yield Problem("unknown-section", place[:-1], what, todo="Write `DEFAULT`.", at_key=True)
        elif not re.fullmatch(r"\w[\w.-]*", option):
            yield Problem("bad-setting", place, f"{quoted(option)} can't be the name of an option", at_key=True)
        elif not is_free and (because := self._protected(section, option)):
            yield refusal(place, because)
        else:
            yield from secret_in_file(place, value)
            try:
                self._written(section, option, value)
            except ValueError:
                what = "an INI file can't contain this text"
                means = "Empty lines, and blanks at the beginning or end of further lines, would be lost."
                yield Problem("bad-setting", place, what, means, "Write the text without them.")

    def _unmet(self, place: Path, sections: Mapping[str, Mapping[str, Any]]) -> Iterator[Problem]:
        """The problems of a value with the needs of the cloud, and with the other settings."""
        own = {".".join(self._normal(s, o)): v for s, options in sections.items() for o, v in options.items()}

        def listed(name: str) -> list[str]:
            return [*oslo_needs.entries(_joined(own.get(name, ""))), *self._ours(*name.split("."))]

        name = ".".join(self._normal(*map(str, place[-2:])))
        if not isinstance(own[name], dict):
            yield from oslo_needs.problems(f"{self.project}.{name}", place, _joined(own[name]), listed)

    def _ours(self, section: str, option: str) -> list[str]:
        """Quorate's entries of a list."""
        return oslo_needs.entries(str(self.settings.get(section, {}).get(option, "")).replace(f"\n{option} = ", ","))

    def _protected(self, section: str, option: str) -> str:
        """Why an option can't be changed; empty if it can."""
        section, option = self._normal(section, option)
        name = f"{section}.{option}"
        if because := _first(FIXED | dict(self.own.fixed), name):
            return because
        if section in ("DEFAULT", "oslo_messaging_rabbit") and option in self.brokers:
            return BROKERS
        value = self.settings.get(section, {}).get(option)
        if value is None or isinstance(value, Default):
            return ""
        return _first(BECAUSE, name) or "Quorate sets it to fit the rest of the cluster."

    def _written(self, section: str, option: str, value: Any) -> str | Text:
        """A value as oslo.config reads it. Raises ValueError if its files can't contain it."""
        if isinstance(value, dict):
            return (OsloSecret(SECRET + value["secret"]),)
        section, option = self._normal(section, option)
        name, own = f"{self.project}.{section}.{option}", oslo_needs.entries(_joined(value))
        whole = oslo_needs.completed(name, own, self._ours(section, option)) if name in oslo_needs.KEPT else own
        if oslo_options.IN_BRACKETS.fullmatch(name):
            return oslo_text(f"[{','.join(whole)}]")
        items = whole if whole != own else value if isinstance(value, list) else [value]
        is_multiple = oslo_options.is_multiple(self.project, self.release, section, option)
        between = f"\n{option} = " if is_multiple else ","
        return between.join(oslo_text(plain(item)) for item in items)

    def file(self, path: str, content: Text, units: tuple[str, ...], own: Settings) -> File:
        """One of its files, whose content includes these own settings."""
        if not own:
            return File(path, content, 0o640, units, group=self.project)
        found = [(section, *each) for section, options in own.items() for each in options.items()]
        text = "".join(f"[{section}]\n{name} = {value}\n" for section, name, value in found if isinstance(value, str))
        request = {"project": self.project, "text": text, "names": [each[:2] for each in found]}
        program, user = "inspection/oslo_settings", self.project
        return WithOwnSettings(
            path, content, 0o640, units, group=user, tested_by=program, user=user, request=request, release=self.release
        )

    def _normal(self, section: str, option: str) -> tuple[str, str]:
        """The names in Quorate's rules. oslo.config ignores the case of sections."""
        section, option = section if section == "DEFAULT" else section.lower(), option.replace("-", "_")
        return section, oslo_options.RENAMED[self.release].get(f"{section}.{option}", option)


def _joined(value: object) -> str:
    return ",".join(map(plain, value)) if isinstance(value, list) else plain(value)


def _notifies_elsewhere(section: str, options: Mapping[str, Any]) -> bool:
    """Whether these are options for notifications that don't use the cluster's brokers."""
    has_no_queue = options.get("driver") in ("log", "noop", ["log"], ["noop"])
    return section == "oslo_messaging_notifications" and (has_no_queue or bool(options.get("transport_url")))


def merged(settings: Settings, own: Settings) -> Settings:
    """Quorate's settings with own ones, which replace values or follow them."""
    return {
        **{section: {**options, **own.get(section, {})} for section, options in settings.items()},
        **{section: options for section, options in own.items() if section not in settings},
    }


def _first(reasons: Mapping[str, str], name: str) -> str:
    return next((because for pattern, because in reasons.items() if re.fullmatch(pattern, name)), "")


def _words(sections: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """All words of all values. Some name sections of the site, such as `enabled_backends` of Cinder."""
    return re.findall(r"[\w-]+", " ".join(str(value) for options in sections.values() for value in options.values()))
