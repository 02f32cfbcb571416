"""The size of the controllers, on which the number of API processes depends.

The smallest controller decides for all. So HAProxy has the same limit for each server, and any of them can take over.
"""

import asyncio
import re
from collections.abc import Iterable

from quorate.cluster.model import LARGEST_SIZE
from quorate.converge.apply import raise_any
from quorate.errors import HostError
from quorate.hosts import Hosts

FILES = ("/sys/devices/system/cpu/online", "/proc/meminfo")
STEP_CORES, STEP_MEMORY = 4, 16 * 10**9
"""What a host needs for each step of its size. With 16 GiB installed, the kernel reports a little more than this."""


async def measure(hosts: Hosts, names: Iterable[str]) -> int:
    """The size of the smallest of these hosts, which needn't have Python yet. Raises HostError."""

    async def one(name: str) -> int | HostError:
        try:
            return size((await (await hosts.host(name)).run("cat", *FILES)).stdout)
        except HostError as error:
            return error

    answers = await asyncio.gather(*map(one, names))
    raise_any(answers)
    return min(each for each in answers if isinstance(each, int))


def size(text: str) -> int:
    """A host's size, from the content of `FILES`. The list of its processors is like `0-3,8`."""
    ranges = re.findall(r"(\d+)(?:-(\d+))?", text.partition("\n")[0])
    cores = sum(int(last or first) - int(first) + 1 for first, last in ranges)
    memory = int(found[1]) << 10 if (found := re.search(r"^MemTotal: *(\d+) kB", text, re.MULTILINE)) else 0
    return max(1, min(cores // STEP_CORES, memory // STEP_MEMORY, LARGEST_SIZE))
