"""uWSGI with the configuration that Quorate writes for a service, and a program of the test."""

import re
from pathlib import Path

from quorate import node
from quorate.services.openstack.programs import SHARED_MEMORY
from quorate.services.parts import Part

PROGRAMS = ("uwsgi-core", "/usr/lib/uwsgi/plugins/python3_plugin.so")


def command(part: Part, program: str, entry: Path, socket: str) -> list[str]:
    """The command that runs `entry` instead of the program's own file. It listens only on `socket`, without TLS.

    Args:
        part: the service.
        program: the name of its program, as in the name of its configuration file.
        entry: the Python file with the application. The configuration is written beside it.
        socket: a path, or an address and port.
    """
    files = {file.path: file for file in part.files["ctl1"]}
    ini = str(files[f"/etc/quorate/uwsgi/{program}.ini"].content[0])
    ini = re.sub(r"^https?-socket = .*\n", "", ini, flags=re.MULTILINE)
    ini = re.sub(r"^wsgi-file = .*\n", f"wsgi-file = {entry}\n", ini, flags=re.MULTILINE)
    ini = ini.replace(SHARED_MEMORY, str(Path(node.__file__).parent / "patches/savings/shared_memory.py"))
    file = entry.with_suffix(".ini")
    file.write_text(f"{ini}http-socket = {socket}\n")
    return ["/usr/bin/uwsgi-core", "--ini", str(file)]
