"""Commands in the audit trail, through a real sshd and logger(1). A socket stands for journald."""

import shlex
import socket
import sys
from functools import partial
from types import SimpleNamespace

import pytest
from tests.ports import free_port

from quorate import ending
from quorate.hosts import Endpoint, Hosts, lease
from quorate.node.shared import trail
from quorate.site import Site
from quorate.site.locks import only_one


@pytest.fixture
def site(sshd, tmp_path, monkeypatch):
    """One controller is off, and the other one has only the system's journal."""
    monkeypatch.setattr(lease, "FILE", str(tmp_path / "lease"))
    monkeypatch.setattr(trail, "sockets", lambda _: (tmp_path / "missing", tmp_path / "log"))
    monkeypatch.setattr(sys, "argv", ["/bin/quorate", "restart", "image"])
    monkeypatch.setenv("SUDO_USER", "ada")
    sshd.trust()
    config, names = tmp_path / "config", ("off", "node")
    config.write_text(f"{sshd.configure().read_text()}Host off\n  HostName 127.0.0.1\n  Port {free_port()}\n")
    made = SimpleNamespace(path=tmp_path, folder=tmp_path, cluster=SimpleNamespace(nodes=names), enter=lambda: None)
    made.hosts = partial(Hosts, [Endpoint(name, "127.0.0.1") for name in names], config)
    made.run = partial(Site.run, made)
    return made


@pytest.mark.parametrize(("status", "result"), [(0, "ok"), (1, "failed:1"), (130, "interrupted")])
def test_a_command_has_one_beginning_and_its_exit_status(site, tmp_path, status, result):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) as journal:
        journal.bind(str(tmp_path / "log"))
        with pytest.raises(SystemExit), ending.announced():
            for _ in range(2):
                with only_one(site):
                    assert journal.recv(1, socket.MSG_PEEK), "before any change"
            sys.exit(status)
        begin, end = (journal.recv(8192).decode().partition(f"{trail.COMMANDS}: ")[2] for _ in range(2))
    assert begin.startswith(f'begin by=ada@{socket.gethostname()} command="quorate restart image"')
    assert end == begin.replace("begin", f"end result={result}")


def test_without_a_journal_the_command_runs_with_a_warning(site, capsys):
    with only_one(site):
        assert "no controller has stored" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["a\n", 'a" result=ok "', "a\\", "\x1b[2J\x7f\0\u2028\ud800", "ä" * 9999], ids=len)
def test_a_value_imitates_no_field_and_no_line(name):
    text = trail.entry("login", user=name, result="failed")
    assert text.isascii() and text.isprintable() and len(text) < 2000
    assert (text.count("="), shlex.split(text)[::2]) == (2, ["login", "result=failed"])
