"""Logins of a user other than root, with the real sudo. It can't resolve the host's name, and says so."""

import contextlib
import os
from pathlib import Path

import pytest

from quorate.hosts import CommandFailed, CommandTimedOut, Endpoint, Hosts, NotRoot
from quorate.hosts.streams import stream

from .machines import Machines, sudoers
from .test_ssh import runs

PERMITTED = "deploy ALL=(root) NOPASSWD: ALL"
NO_SUDO = "mkdir /run/bin; ln -s /usr/bin/timeout /usr/bin/id /run/bin; set -- -o SetEnv=PATH=/run/bin"


@contextlib.asynccontextmanager
async def reached(folder, *setup, user="deploy", config=""):
    machines = Machines(folder)
    machines.add("node", *setup)
    machines.config.write_text(machines.config.read_text() + config)
    async with Hosts([Endpoint("node", "node", user)], machines.config) as hosts:
        yield await hosts.host("node")


@pytest.mark.parametrize("login", [{}, {"user": "root", "config": "User deploy"}])
@runs
async def test_commands_run_as_after_a_login_as_root(tmp_path, login):
    async with reached(tmp_path, sudoers("Defaults umask=077", PERMITTED), **login) as host:
        assert "unable to resolve" in (await host._connection.run("sudo -n true")).stderr
        script = 'id -u; umask; command -v sshd; echo "${SSH_CONNECTION:+set}"; echo "$0" >&2; exit 3'
        done = await host.run("sh", "-c", script, "a '$b' *", check=False)
        assert done.stdout.split() == ["0", "0022", "/usr/sbin/sshd", "set"]
        assert (done.status, done.stderr) == (3, "a '$b' *\n")
        assert (await host.run("no-such-program", check=False)).status == 127


@runs
async def test_the_content_of_a_file_is_not_logged(tmp_path):
    async with reached(tmp_path, sudoers("Defaults logfile=/run/log, !loglinelen", PERMITTED)) as host:
        await host.put("/run/file", b"secret", mode=0o600)
        assert (await host.run("cat", "/run/file")).stdout == "secret"
        log = (await host.run("cat", "/run/log")).stdout
        assert "python3" in log and "secret" not in log and "c2VjcmV0" not in log


@runs
async def test_streams_carry_data_and_the_reason_of_a_failure(tmp_path):
    echo = "import sys; i = sys.stdin.buffer; i.readline(); sys.stdout.buffer.write(i.read()); sys.stderr.write('7')"
    data, back = os.urandom(3 << 20), b""
    async with reached(tmp_path, sudoers(PERMITTED)) as host:
        async with stream(host, echo, {}, 60) as opened:
            await opened.write(data)
            opened.process.stdin.write_eof()
            while piece := await opened.read():
                back += piece
            assert (back, await opened.finish()) == (data, 7)
        async with stream(host, "raise SystemExit('no space')", {}, 60) as opened:
            with pytest.raises(CommandFailed) as failed:
                await opened.finish()
        assert failed.value.stderr == "no space\n"


@runs
async def test_a_time_out_ends_the_command(tmp_path):
    async with reached(tmp_path, sudoers(PERMITTED)) as host:
        with pytest.raises(CommandTimedOut):
            await host.run("sh", "-c", "echo $$ >/run/pid; exec sleep 600", timeout=3)
        assert not Path("/proc", (await host.run("cat", "/run/pid")).stdout.strip()).exists()


@pytest.mark.parametrize(
    ("lines", "what", "todo"),
    [
        (["deploy ALL=(root) ALL"], "wants a password", PERMITTED),
        ([], "doesn't permit this user", PERMITTED),
        (["deploy ALL=(root) NOPASSWD: /usr/bin/true"], "doesn't permit this user", PERMITTED),
        (["Defaults !authenticate"], "not in the sudoers file", PERMITTED),
        (["Defaults requiretty", PERMITTED], "wants a terminal", "!requiretty"),
        (None, "isn't installed", "apt-get install sudo"),
    ],
)
@runs
async def test_a_refusal_is_named_at_the_login(tmp_path, lines, what, todo):
    with pytest.raises(NotRoot, match=what) as refused:
        async with reached(tmp_path, NO_SUDO if lines is None else sudoers(*lines)):
            pass
    assert todo in refused.value.todo and "resolve" not in refused.value.what


@runs
async def test_a_later_refusal_is_not_the_answer_of_the_command(tmp_path):
    async with reached(tmp_path, sudoers(PERMITTED)) as host:
        await host.run("tee", "/etc/sudoers", input="Defaults !syslog, !mailerpath\n")
        with pytest.raises(NotRoot):
            await host.run("test", "-e", "/", check=False)


@pytest.mark.parametrize("user", ["root", "toor"])
@runs
async def test_root_needs_no_sudo(tmp_path, user):
    async with reached(tmp_path, NO_SUDO, user=user) as host:
        assert (await host.run("id", "-u")).stdout == "0\n"


def test_a_host_that_left_the_cluster_has_the_same_user():
    assert Hosts([Endpoint("a", "a", "deploy")]).beside(Endpoint("b", "b")).user == "deploy"
