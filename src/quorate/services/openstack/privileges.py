"""Commands as root, for the services in a virtual environment.

Services call `sudo PROJECT-rootwrap` or `sudo privsep-helper`, in part without an option for it. sudo searches only the
system's folders, and would start Debian's release. So the services' `PATH` begins with a `sudo` that names the
environment's programs. Debian's files stay as they are, and processes of both releases can run on one host.
"""

from quorate.cluster.releases import SYSTEM_PATH, Release
from quorate.services.parts import File

_SUDO = """\
#!/bin/sh
program=$1
shift
case $program in
*/*) ;;
*-rootwrap | *-rootwrap-daemon)
    project=${{program%-rootwrap*}}
    if [ "$1" = "/etc/$project/rootwrap.conf" ]; then
        shift
        set -- "{release.helpers}/$project-rootwrap.conf" "$@"
    fi
    program={release.bin}/$program
    ;;
privsep-helper) program={release.bin}/$program ;;
esac
exec /usr/bin/sudo "$program" "$@"
"""


def files(release: Release, project: str) -> tuple[File, ...]:
    """Permits a project's user the same commands of the environment as Debian's packages do of theirs."""
    if not release.environment:
        return ()
    config = f"{release.helpers}/{project}-rootwrap.conf"
    rootwrap = f"""\
[DEFAULT]
filters_path = {release.etc}/{project}/rootwrap.d,/etc/{project}/rootwrap.d
exec_dirs = {release.bin},{SYSTEM_PATH.replace(":", ",")},/etc/{project}/kill_scripts
"""
    further = {"nova": ["privsep-helper *"], "neutron": [f"neutron-rootwrap-daemon {config}"]}
    commands = (f"{project}-rootwrap {config} *", *further.get(project, ()))
    rules = "".join(f"{project} ALL = (root) NOPASSWD: {release.bin}/{each}\n" for each in commands)
    return (
        File(f"{release.helpers}/sudo", (_SUDO.format(release=release),), 0o755),
        File(config, (rootwrap,)),
        # sudo ignores files with a dot in their name.
        File(f"/etc/sudoers.d/quorate-{project}-{release.name.replace('.', '-')}", (rules,), 0o440),
    )
