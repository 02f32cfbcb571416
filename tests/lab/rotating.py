"""A rotation of everything, killed once, and a client whose password stays."""

import re
import subprocess

from .conftest import QUORATE, Site

USER = """
import openstack
cloud = openstack.connect()
user = cloud.identity.find_user("load") or cloud.identity.create_user(name="load", password="under-load")
cloud.identity.assign_project_role_to_user(cloud.current_project_id, user, cloud.identity.find_role("admin"))
"""


def own_user(site: Site) -> tuple[str, str]:
    subprocess.run(site.python("-c", USER), check=True)
    return "load", "under-load"


def rotate_with_a_kill(site: Site, at: str, *options: str) -> None:
    """`at` is a pattern for the output up to the kill."""
    argv, shown = [QUORATE, "rotate", "--all", "--yes", *options, "--file", site.file], ""
    with subprocess.Popen(argv, stderr=subprocess.PIPE, text=True) as first:
        for line in first.stderr:
            print(line, end="")
            if re.search(at, shown := shown + line, re.S):
                first.kill()
                break
    assert first.returncode == -9
    assert not subprocess.call([*argv[:2], *argv[3:]], timeout=3000)
