"""The survey of a node: it changes nothing, and sends no password."""

import ast
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from quorate.node import shipping
from quorate.node.inspection import survey

PROGRAM = Path(survey.__file__)
SECRET = "letmein"


@pytest.mark.parametrize(
    "text",
    [
        f"connection = mysql+pymysql://keystone:{SECRET}@10.0.0.1/keystone",
        f"transport_url = rabbit://a:{SECRET}@h1:5671,b:{SECRET}@h2:5671//",
        f"admin_password={SECRET}",
        f"memcache_secret_key = {SECRET}",
        f"log = x\n  default_pass = {SECRET}\n",
        f"  stats auth admin:{SECRET}",
        f'net {{ cram-hmac-alg sha256; shared-secret "{SECRET}"; }}',
        f"shared-secret {SECRET};",
        f'<nvpair id="x" name="passwd" value="{SECRET}"/>',
        f'<nvpair id="fence-password" name="password" value="{SECRET}"/>',
        f'<lrm_rsc_op id="x" password="{SECRET}"/>',
        f'<nvpair id="x" name="token" value="{SECRET}"/>',
        f'<nvpair value="{SECRET}" name="password" id="x"/>',
        f'<nvpair id="x" name="community" value="{SECRET}"/>',
        f"wsrep_sst_auth = sst:{SECRET}",
        f'wsrep-sst-auth="sst:{SECRET}"',
        f"auth_encryption_key={SECRET}",
        f"fixed_key = {SECRET}",
        f"admin_token = {SECRET}",
        f"    user admin password {SECRET} groups all",
        f"    user admin insecure-password {SECRET}",
        f"    tcp-check send AUTH\\ {SECRET}\\r\\n",
        f'    tcp-check send "AUTH {SECRET}\\r\\n"',
        f"    option httpchk GET /api HTTP/1.0\\r\\nAuthorization:\\ Basic\\ {SECRET}",
        f"    http-check send meth GET uri /api hdr Authorization {SECRET}",
    ],
)
def test_secrets_are_removed(text: str) -> None:
    assert SECRET not in survey.without_secrets(text)
    assert "***" in survey.without_secrets(text)


@pytest.mark.parametrize(
    "text",
    [
        "bind-address = 10.0.0.1",
        "http://127.0.0.1:5000/v3",
        '<nvpair id="x" name="ip" value="10.0.0.1"/>',
        "password_script is not one, as it stands in a sentence",
        "proxy_bypass = 10.0.0.1",
        "server a 10.0.0.1:80 check, server b 10.0.0.2:80",
        "    tcp-check send PING\\r\\n",
        "    token: 3000",
        "auth_type = password",
        '<nvpair id="x" name="pcmk_host_list" value="community"/>',
    ],
)
def test_other_settings_stay(text: str) -> None:
    assert survey.without_secrets(text) == text


def test_private_keys_are_left_out(tmp_path: Path) -> None:
    def block(kind: str) -> str:
        return f"-----BEGIN {kind}-----\nTUlJQg+/aa==\n-----END {kind}-----\n"

    file = tmp_path / "front.pem"
    file.write_text(block("CERTIFICATE") + block("EC PRIVATE KEY") + block("CERTIFICATE"))
    assert survey.certificates(str(file)) == block("CERTIFICATE") * 2
    assert survey.certificates(str(tmp_path / "none.pem")) == ""


@pytest.mark.parametrize(
    ("line", "path"),
    [
        ("    bind 10.0.0.1:443 ssl crt /etc/ssl/site.pem alpn h2", ["/etc/ssl/site.pem"]),
        ("ssl_options.certfile = /etc/rabbitmq/cert.pem", ["/etc/rabbitmq/cert.pem"]),
        ("    # bind :443 ssl crt /etc/ssl/old.pem", []),
        ("ssl_options.cacertfile = /etc/rabbitmq/ca.pem", []),
    ],
)
def test_certificates_in_a_configuration_are_found(line: str, path: list[str]) -> None:
    assert re.findall(survey.NAMES_CERTIFICATE, f"global\n{line}\n") == path


def test_the_cib_still_shows_that_there_is_a_password() -> None:
    """The finding `password-in-cib` needs it."""
    assert 'value="***"' in survey.without_secrets(f'<nvpair id="x" name="passwd" value="{SECRET}"/>')


def test_disks_of_drbd_84(monkeypatch: pytest.MonkeyPatch) -> None:
    proc = " 0: cs:Connected ro:Secondary/Primary ds:UpToDate/UpToDate C r-----\n 1: cs:Unconfigured\n"
    monkeypatch.setattr(survey, "read", lambda path: proc if path == "/proc/drbd" else "")
    dump = "resource database {\n on a {\n  device /dev/drbd0 minor 0;\n }\n}\nresource image {\n device minor 1;\n}\n"
    assert survey.disks(dump, "") == {"database": {"role": "Secondary", "disk": "UpToDate", "connection": "Connected"}}


def test_disks_of_drbd_9() -> None:
    status = [
        {
            "name": "r0",
            "role": "Primary",
            "devices": [{"volume": 0, "minor": 0, "disk-state": "UpToDate"}],
            "connections": [{"name": "b", "connection-state": "Connecting"}],
        }
    ]
    assert survey.disks("", json.dumps(status)) == {
        "r0": {"role": "Primary", "disk": "UpToDate", "connection": "Connecting"}
    }


def test_it_changes_nothing() -> None:
    """It starts only commands that read, and opens files only for reading."""
    assert [argv[0] for argv in survey.COMMANDS.values()] == [
        *("cibadmin", "drbdadm", "drbdsetup", "corosync-cfgtool", "ip", "pacemakerd")
    ]
    assert set(survey.COMMANDS["cib"]) == {"cibadmin", "--query"}
    page = (Path(__file__).parents[3] / "docs/check.md").read_text()
    assert all(" ".join(argv) in page for argv in survey.COMMANDS.values())
    assert not re.search(r'open\([^)]*"[wax+]', PROGRAM.read_text())


@pytest.mark.parametrize("module", sorted(shipping.needed("inspection/survey")))
def test_python_3_6_can_run_it(module: str) -> None:
    """There `list[str]` is an error when it is evaluated, as in the annotations of functions, unless it is a string."""
    for node in ast.walk(ast.parse(shipping.source(module), feature_version=(3, 7))):
        if isinstance(node, ast.FunctionDef):
            for annotation in (node.returns, *(argument.annotation for argument in node.args.args)):
                assert isinstance(annotation, ast.Name | ast.Constant | None), f"{node.name}: {ast.unparse(node.args)}"


def test_it_answers_on_this_host() -> None:
    """Started as on a node: from its text, without the rest of this project."""
    done = subprocess.run(
        [sys.executable, "-I", "-S", "-c", shipping.program("inspection/survey")],
        input=json.dumps({"units": ["nothing-of-this-name.service"]}),
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert done.returncode == 0, done.stderr
    answer = json.loads(done.stdout)
    assert answer["uid"] == os.getuid()
    assert "nothing-of-this-name.service" not in answer["units"]
    assert answer["files"]["/etc/hosts"]["text"]
    assert answer["files"]["/proc/mounts"]["text"]
