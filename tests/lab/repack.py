"""Offers installed packages in a higher version, as apt's only source; a program for a node of the lab.

Each gets a new file, /usr/share/NAME.updated. Its installation fails while /etc/refuse-NAME exists.
"""

import hashlib
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE, INFO = Path("/var/lib/updates"), Path("/var/lib/dpkg/info")


def run(*words, **options):
    return subprocess.check_output(words, text=True, **options)


def build(name, root):
    control = re.sub(r"(?m)^(Status|Conffiles|Config-Version|Provides):.*\n( .*\n)*", "", run("dpkg", "--status", name))
    control = re.sub(r"(?m)^Version: .*", r"\g<0>+1", control)
    provided = run("dpkg-query", "--show", "--showformat=${Package} (= ${Version}), ${Provides}", name).strip(", ")
    control += f"Provides: {provided}\n"  # for packages that depend on the exact version
    paths = [*map(Path, run("dpkg", "--listfiles", name).splitlines())]
    run("cp", "--archive", "--parents", *filter(Path.is_file, paths), root)
    for folder in filter(Path.is_dir, paths):
        (root / folder.relative_to("/")).mkdir(parents=True, exist_ok=True)
    (root / "usr/share").mkdir(parents=True, exist_ok=True)
    (root / f"usr/share/{name}.updated").touch()
    (scripts := root / "DEBIAN").mkdir()
    (scripts / "control").write_text(control)
    for kind in ("preinst", "postinst", "prerm", "postrm", "config", "templates", "conffiles", "triggers"):
        if (INFO / f"{name}.{kind}").exists():
            shutil.copy(INFO / f"{name}.{kind}", scripts / kind)
    run("sed", "--in-place", f"1a [ ! -e /etc/refuse-{name} ] || exit 1", scripts / "postinst")
    run("dpkg-deb", "-Znone", "--build", root, file := SOURCE / f"{name}.deb")
    data = file.read_bytes()
    return f"{control}Filename: ./{file.name}\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n\n"


if __name__ == "__main__":
    SOURCE.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as folder, (SOURCE / "Packages").open("w") as index:
        for package in sys.argv[1:]:
            Path(folder, package).mkdir()
            index.write(build(package, Path(folder, package)))
    shutil.rmtree("/etc/apt/sources.list.d", ignore_errors=True)
    Path("/etc/apt/sources.list").write_text(f"deb [trusted=yes] file:{SOURCE} ./\n")
