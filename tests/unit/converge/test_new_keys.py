"""New keys for Corosync, the brokers and Barbican, also after an interruption."""

import asyncio
import base64
import hashlib
import re
from types import SimpleNamespace

import pytest
from cryptography.fernet import Fernet
from tests import mariadb

from quorate.credentials.rollover import Stage, roll
from quorate.credentials.secrets import maker
from quorate.design import corosync
from quorate.design.pacemaker import AUTHKEY_PATH
from quorate.errors import HostError
from quorate.hosts.facts import FileState, HostState, UnitState
from quorate.hosts.pacemaker import DAEMONS
from quorate.operations.rekeying import barbican
from quorate.services.blocks.fingerprints import fingerprint
from quorate.services.key_manager import KEY
from quorate.services.messaging.rabbitmq import COOKIE
from quorate.site import Site
from quorate.steps import marks
from quorate.steps.data.cookie import OLD, ChangeCookie
from quorate.steps.host.files import obstacles, write
from quorate.steps.pacemaker.corosync_key import AT_ONCE, ChangeKey

from .settled import CLUSTER


def state(name, files):
    return HostState(
        name,
        files={path: FileState(hashlib.sha256(each).hexdigest(), 0, "", "") for path, each in files.items()},
        units=dict.fromkeys(DAEMONS, UnitState("loaded", "enabled", "active", False)),
        corosync_nodes={"1": name},
        pending=frozenset(path.rpartition("/")[2] for path in files if path.startswith(marks.FOLDER)),
    )


class Ring:
    """A model of three nodes. Those with the same key are a partition. After `limit` commands, the `lost` ones fail."""

    def __init__(self, limit, lost):
        self.limit, self.lost, self.keys = limit, lost, dict.fromkeys("abc", b"old")
        self.files = {name: {AUTHKEY_PATH: b"old", corosync.PATH: corosync.conf(CLUSTER).encode()} for name in "abc"}

    async def host(self, name):
        async def put(path, content, mode=0):
            await run("put")
            self.files[name][path] = content

        async def run(*words):
            self.limit -= 1
            if self.limit < 0 and name in self.lost:
                raise HostError("lost")
            if words[0] == "rm":
                self.files[name].pop(words[-1], None)
            if words[0] == "corosync-cfgtool":
                for each in [each for each, key in self.keys.items() if key == self.keys[name]]:
                    assert self.files[each][corosync.PATH].decode().count(AT_ONCE) == 1
                    assert self.files[each][AUTHKEY_PATH] == b"new"
                    self.read_key(each)
            return SimpleNamespace(stdout=self.files[name][corosync.PATH].decode())

        return SimpleNamespace(put=put, run=run)

    def read_key(self, name):
        self.keys[name] = self.files[name][AUTHKEY_PATH]

    def apply(self):
        step = ChangeKey(("a", "b", "c"), b"new", b"old")
        view = {name: state(name, files) for name, files in self.files.items()}
        if why := step.differs(view):
            asyncio.run(step.do(self, view, print))
        return why


@pytest.mark.parametrize("rebooted", "abc")
def test_corosync_s_change_continues_after_any_interruption_and_a_reboot(rebooted):
    for limit in range(18):
        ring = Ring(limit, "abc")
        with pytest.raises(HostError):
            ring.apply()
        ring.read_key(rebooted)
        ring.lost = ""
        assert ring.apply() and not ring.apply()
        assert {*ring.keys.values()} == {b"new"}


@pytest.mark.parametrize("lost", "abc")
def test_after_the_loss_of_a_node_the_others_have_the_file_of_their_key(lost):
    for limit in range(16):
        ring = Ring(limit, lost)
        with pytest.raises(HostError):
            ring.apply()
        others = {*"abc"} - {lost}
        assert len({key for name in others for key in (ring.keys[name], ring.files[name][AUTHKEY_PATH])}) == 1


@pytest.mark.parametrize(
    ("files", "is_due"),
    [({}, False), ({COOKIE: b"new"}, False), ({COOKIE: b"old"}, True), ({COOKIE: b"new", OLD: b"old"}, True)],
)
def test_when_a_broker_needs_its_cookie(files, is_due):
    assert bool(ChangeCookie("a", "", b"new").differs({"a": state("a", files)})) == is_due


def test_barbican_gets_a_new_master_key_only_together_with_the_old_one(tmp_path):
    path = tmp_path / "lab.yaml"
    path.write_text("cluster: lab\nnodes: [a, b, c]\nservices: {database: , identity: , key-manager: }\n")
    site = Site.open(path)
    site.make_secrets()
    (settings,) = (each for each in site.design.hosts["a"].files if each.path.endswith("/barbican.conf"))
    old, first, found = site.secret(KEY), write("a", fingerprint(KEY), site.secret), []

    def is_refused():
        view = {"a": state("a", {first.path: first.content})}
        return any(obstacles([write("a", fingerprint(KEY), site.secret)], view))

    for stage in Stage:
        if stage is Stage.SWITCH:
            site.secrets.retire(KEY, old)
        roll(site.secrets.path(KEY), stage, maker(KEY))
        assert not is_refused()
        keks = re.findall(rb"(?m)^kek = (.*)", write("a", settings, site.secret).content)
        found.append([*map(base64.urlsafe_b64decode, keks)])
    new = site.secret(KEY)
    assert found == [[old, new], [new, old], [new, old]]
    (site.secrets.folder / f"{KEY}.retired-1").unlink()
    assert is_refused()


def test_the_keys_of_projects_get_the_new_master_key():
    masters = {name: Fernet(base64.urlsafe_b64encode(name.encode() * 32)) for name in "nox"}
    plugin = "barbican.plugin.crypto.simple_crypto.SimpleCryptoPlugin"
    rows = [(name, name, plugin, each.encrypt(name.encode()).decode()) for name, each in masters.items()]
    rows += [("y", "y", plugin, ""), ("z", "z", "a hardware module", "{}")]
    with mariadb.running() as server:
        server.ask("CREATE DATABASE barbican")
        server.ask("CREATE TABLE barbican.kek_data (id TEXT, project_id TEXT, plugin_name TEXT, plugin_meta TEXT)")
        server.ask(f"INSERT INTO barbican.kek_data VALUES {', '.join(map(str, rows))}")
        for _ in range(2):
            assert asyncio.run(barbican.rewrap(server, (b"n" * 32, b"o" * 32))) == ["x"]
        query = "SELECT plugin_meta FROM barbican.kek_data ORDER BY id"
        found = asyncio.run(server.run(*barbican.CLIENT, input=query)).stdout.splitlines()
    assert [*map(masters["n"].decrypt, found[:2]), *found[2:]] == [b"n", b"o", *(row[3] for row in rows[2:])]
