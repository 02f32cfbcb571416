#!/usr/bin/python3 -IS
"""Loads the node's firewall: nftables rules, or equivalent traffic control filters if the kernel lacks nftables for IP.

Debian's kernels for User Mode Linux are built without the IP families of nf_tables (CONFIG_NF_TABLES_INET). They have
traffic control (tc-flower(8)), which drops packets before IP processing. It is the second choice, because it doesn't
cover network adapters that are added later, and because a reload opens the ports for some milliseconds. It also can't
tell the users of a node apart, so its rules are for other hosts only.

`quorate apply` writes the files with the rules and the filters (`quorate.design.firewall`).
"""

import os
import re
import subprocess
import sys

NFT, TC = "/usr/sbin/nft", "/usr/sbin/tc"
RULES, FILTERS = "/etc/quorate/firewall.nft", "/etc/quorate/firewall.tc"
ACCOUNTS = "/etc/passwd"
BLOCK = "47"
"""The number of the filter block that all network adapters share (tc(8), "ingress_block"), as in `firewall.tc`."""


def main() -> int:
    """Loads the firewall. Returns the exit status of the command that failed, or 0."""
    loaded = subprocess.run([NFT, *users(), "--file", RULES], capture_output=True, text=True)
    if loaded.returncode == 0:
        return 0
    # An error in the rules, or a kernel without this type of table?
    if subprocess.run([NFT, "--check", "add table inet quorate"], capture_output=True).returncode == 0:
        sys.stderr.write(loaded.stderr)
        return loaded.returncode
    print("this kernel has no nf_tables for IP: using traffic control filters instead")
    # The old filters exist as long as an adapter uses their block. So it is removed from all before it is added to any.
    for adapter in adapters():
        subprocess.run([TC, "qdisc", "delete", "dev", adapter, "clsact"], capture_output=True)
    for adapter in adapters():
        added = subprocess.run([TC, "qdisc", "add", "dev", adapter, "ingress_block", BLOCK, "clsact"])
        if added.returncode:
            return added.returncode
    return subprocess.run([TC, "-batch", FILTERS]).returncode


def users() -> list[str]:
    """Options that define the system users in the rules. One that doesn't exist here gets the number of root.

    This runs before the network is up, so it doesn't ask a directory server.
    """
    with open(ACCOUNTS, encoding="utf-8") as file:
        numbers = {name: number for name, _, number, *_ in (line.split(":") for line in file if ":" in line)}
    with open(RULES, encoding="utf-8") as file:
        named = sorted(set(re.findall(r"\$([\w-]+)", file.read())))
    return [word for name in named for word in ("--define", f"{name}={numbers.get(name, 0)}")]


def adapters() -> list[str]:
    """The network adapters, physical or virtual; not `lo`, bridges or other interfaces without a device."""
    return sorted(name for name in os.listdir("/sys/class/net") if os.path.exists(f"/sys/class/net/{name}/device"))


if __name__ == "__main__":
    sys.exit(main())
