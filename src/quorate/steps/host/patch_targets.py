"""Whether packages have what Quorate's patches need (`quorate.node.patches.checking`)."""

from collections.abc import Mapping
from functools import cache

from quorate.cluster.releases import DEFAULT, Release
from quorate.hosts import Host
from quorate.node import shipping
from quorate.node.patches import checking
from quorate.progress import Say
from quorate.steps.host.packages import INSTALL_TIMEOUT


@cache
def patch_targets(release: str = DEFAULT.name) -> list[tuple[str, str, str]]:
    """What the patches of OpenStack declare: the patch, the module and the target."""
    patches = sorted(each for each in shipping.modules() if each.startswith(("patches/", "interrupted/")))
    return [(name, *each) for name in patches for each in checking.declared(shipping.source(name), release)]


async def missing(host: Host, root: str, release: Release, updates: Mapping[str, str], say: Say) -> list[str]:
    """Why services couldn't start from a system with Debian's `updates`, or from an environment. Changes nothing."""
    request = {"root": root, "declared": patch_targets(release.name), "updates": updates}
    answer = await host.python(shipping.program("patches/checking"), request, timeout=INSTALL_TIMEOUT)
    for each in answer["warnings"]:
        say(f"{host.name}: {each} The service will run without this saving.")
    return list(answer["errors"])
