"""The change of a running cluster to TLS between HAProxy and its API servers, or to another CA for that.

`apply` writes HAProxy's files first, and restarts the API servers later, one host after another. In between, HAProxy
accepts both: a second entry for each server without TLS (`quorate.services.front.plain_servers`), and the earlier CA
beside the new one. The last step of the same run removes them. A server that `apply` doesn't restart, such as the only
active one, keeps them until then.

No record is needed, because the files and the start of each server show what it uses. After the last step, no entry
without TLS can come back.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import ClassVar

from quorate.design.model import Design
from quorate.hosts import Hosts
from quorate.hosts.facts import Request
from quorate.progress import Say
from quorate.services import front
from quorate.services.front import plain_servers
from quorate.services.openstack.programs import UWSGI
from quorate.steps.host.files import WriteFile
from quorate.steps.pacemaker.managed import LISTENS, RELOADED
from quorate.steps.step import ClusterStep, Phase, Step, View

CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----\n")


@dataclass(frozen=True)
class Server:
    """An API server."""

    host: str
    unit: str
    settings: str
    """The path of its configuration."""
    address: str
    """Where it listens by TLS, as `ADDRESS:PORT`."""
    certificate: str
    """The path of its certificate."""

    def requests(self) -> Request:
        """Its files, and when it has started."""
        files = frozenset({self.settings, self.certificate})
        return Request(files=files, texts=frozenset({self.settings}), units=frozenset({self.unit}))

    def has_tls(self, view: View) -> bool:
        """Whether it uses TLS. One that doesn't run will."""
        has_setting = LISTENS.search(view[self.host].texts.get(self.settings, ""))
        return has_setting is not None and self.has_read(self.settings, view)

    def has_read(self, path: str, view: View) -> bool:
        """Whether it was started after the file was written, or doesn't run."""
        unit, file = view[self.host].units.get(self.unit), view[self.host].files.get(path)
        return unit is None or unit.active != "active" or file is None or unit.started >= file.written


@dataclass(frozen=True)
class Transition:
    """The API servers, and the hosts with HAProxy."""

    servers: tuple[Server, ...]
    balancers: tuple[str, ...]

    def requests(self) -> dict[str, Request]:
        """The state of all servers, and HAProxy's files."""
        of_haproxy = Request(texts=frozenset({front.CONFIGURATION, front.INTERNAL_CA}))
        requests = dict.fromkeys(self.balancers, of_haproxy)
        for server in self.servers:
            requests[server.host] = requests.get(server.host, Request()) | server.requests()
        return requests

    def plain(self, view: View) -> dict[str, Server]:
        """The servers without TLS, by address: HAProxy connects to them without, and they weren't restarted since."""
        reached = {address for host in self.balancers for address in _reached(host, view)}
        return {each.address: each for each in self.servers if each.address in reached and not each.has_tls(view)}

    def have_new_certificates(self, view: View) -> bool:
        """Whether all servers use the certificates in their files."""
        return all(each.has_read(each.certificate, view) for each in self.servers)

    def is_complete(self, host: str, view: View, wanted: int = 1) -> bool:
        """Whether HAProxy on this host accepts nothing that no server needs any more. A rotation wants two CAs."""
        authorities = CERTIFICATE.findall(view[host].texts.get(front.INTERNAL_CA, ""))
        has_earlier_ca = len(authorities) > wanted and self.have_new_certificates(view)
        return not has_earlier_ca and _reached(host, view) <= self.plain(view).keys()


def _reached(host: str, view: View) -> frozenset[str]:
    """The servers to which HAProxy on this host connects without TLS, or may."""
    return plain_servers.find(view[host].texts.get(front.CONFIGURATION, ""))


@dataclass(frozen=True)
class WriteBalancer(WriteFile):
    """One of HAProxy's files on one host: its configuration, or the CA of the API servers."""

    transition: Transition = field(kw_only=True)

    def requests(self) -> Mapping[str, Request]:
        """Also the state of all API servers."""
        requests = self.transition.requests()
        return {**requests, self.host: requests.get(self.host, Request()) | super().requests()[self.host]}

    def wanted(self, view: View) -> bytes:
        """The content, with what servers need that are still to be restarted."""
        text = self.content.decode()
        if self.path == front.CONFIGURATION:
            return plain_servers.add(text, self.transition.plain(view).keys()).encode()
        existing = CERTIFICATE.findall(view[self.host].texts.get(self.path, ""))
        return "".join([text, *(each for each in existing if each not in text)]).encode()

    def last(self, view: View) -> bytes:
        """The same after the restarts: without an earlier CA, unless a server still needs it."""
        is_ca = self.path == front.INTERNAL_CA
        return self.content if is_ca and self.transition.have_new_certificates(view) else self.wanted(view)


@dataclass(frozen=True)
class RequireTlsOfServers(ClusterStep):
    """Removes from HAProxy's files what only servers needed that have been restarted."""

    files: tuple[WriteBalancer, ...]
    transition: Transition
    phase: ClassVar[Phase] = Phase.ENCRYPTION
    title: ClassVar[str] = "require TLS between HAProxy and its backends"

    def requests(self) -> Mapping[str, Request]:
        """The state of all servers, and HAProxy's files."""
        return self.transition.requests()

    def differs(self, view: View) -> str | None:
        """The hosts whose HAProxy accepts more than it needs."""
        hosts = self._due(view)
        return f"HAProxy on {', '.join(hosts)} still accepts backends with their earlier settings" if hosts else None

    def _due(self, view: View) -> list[str]:
        wanted = max(1, *(len(CERTIFICATE.findall(each.content.decode())) for each in self.files))
        return [host for host in self.transition.balancers if not self.transition.is_complete(host, view, wanted)]

    async def do(self, hosts: Hosts, view: View, say: Say) -> None:
        """Writes the files and reloads HAProxy, one host after another. Clients keep their connections."""
        for name in self._due(view):
            host = await hosts.host(name)
            for file in self.files:
                if file.host == name:
                    await host.put(file.path, file.last(view), mode=file.mode, owner=file.owner, group=file.group)
            await host.run(*RELOADED[front.UNIT])
            await host.run("systemctl", "reload", "--", front.UNIT)


def transition(design: Design) -> Transition:
    """The servers and balancers of a design."""
    servers, balancers = [], []
    for host in design.hosts.values():
        for file in host.files:
            if file.path == front.CONFIGURATION:
                balancers.append(host.name)
            elif file.path.startswith(UWSGI) and (listens := LISTENS.search(str(file.content[0]))):
                servers.append(Server(host.name, file.restarts[0], file.path, *listens.groups()))
    return Transition(tuple(servers), tuple(balancers))


def write(step: WriteFile, design: Design) -> WriteFile:
    """The step for a file; for those of HAProxy that depend on the API servers a `WriteBalancer`."""
    if step.path not in (front.CONFIGURATION, front.INTERNAL_CA):
        return step
    return WriteBalancer(**vars(step), transition=transition(design))


def require(steps: Iterable[Step], design: Design) -> Iterator[RequireTlsOfServers]:
    """The last step of the change, made of those that write HAProxy's files."""
    if files := tuple(step for step in steps if isinstance(step, WriteBalancer)):
        yield RequireTlsOfServers(files, transition(design))
