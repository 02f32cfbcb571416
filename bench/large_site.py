"""The cost of `show`, `check` and the design with 30 to 300 compute nodes: `python -m bench.large_site`."""

import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path

TRIALS = 5
SITE = Path(__file__).parents[1] / "examples/site.yaml"
DESIGN = "import pathlib, sys; from quorate.site import Site; Site.open(pathlib.Path(sys.argv[1])).design"
JOBS = {
    "show": ("-m", "quorate", "show", "--file"),
    "check": ("-m", "quorate", "check", "--file"),
    "design": ("-c", DESIGN),
}


def with_nodes(count: int) -> str:
    """examples/site.yaml with half of the compute nodes in each group."""
    half, text = count // 2, SITE.read_text()
    addresses = f"[41-{40 + half}]"
    names = {"[01-24]": f"[001-{half:03}]", "[25-30]": f"[{half + 1:03}-{count:03}]"}
    for old, new in (names | {"[101-124]": addresses, "[125-130]": addresses}).items():
        assert old in text
        text = text.replace(old, new)
    return text


def cost(*words: str | Path) -> tuple[float, float]:
    """Processor seconds of Python and its children, and the MB of the largest."""
    with subprocess.Popen([sys.executable, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        assert process.stdout
        output = process.stdout.read().decode()
        _, status, used = os.wait4(process.pid, 0)
    assert status == 0, output
    return used.ru_utime + used.ru_stime, used.ru_maxrss / 1000


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "site.yaml")
        for nodes in (30, 100, 300):
            file.write_text(with_nodes(nodes))
            for job, words in JOBS.items():
                trials = [cost(*words, file) for _ in range(TRIALS)]
                seconds, megabytes = map(statistics.median, zip(*trials, strict=True))
                print(f"{nodes} nodes, {job}: {seconds:.2f} s, {megabytes:.0f} MB", flush=True)
