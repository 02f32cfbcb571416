#!/usr/bin/python3 -IS
"""Loads the node's firewall: nftables rules, or equivalent traffic control filters if the kernel lacks nftables for IP.

Debian's kernels for User Mode Linux are built without the IP families of nf_tables (CONFIG_NF_TABLES_INET). They have
traffic control (tc-flower(8)), which drops packets before IP processing. It is the second choice, because it doesn't
cover network adapters that are added later, and because a reload opens the ports for some milliseconds. It also can't
tell the users of a node apart, so its rules are for other hosts only.

`quorate apply` writes the files with the rules and the filters (`quorate.design.firewall`).

    firewall [admit ADDRESS PORT SECONDS | dismiss]

`admit` opens a TCP port to one visitor, such as a drill. That survives a power cut. With traffic control, it expires
only at the next load.
"""

import contextlib
import os
import re
import subprocess
import sys
import time

NFT, TC = "/usr/sbin/nft", "/usr/sbin/tc"
RULES, FILTERS = "/etc/quorate/firewall.nft", "/etc/quorate/firewall.tc"
VISITOR = "/etc/quorate/visitor"
"""Its address, its port, and the end of its time. /var may not be mounted yet."""
ACCOUNTS = "/etc/passwd"
BLOCK = "47"
"""The number of the filter block that all network adapters share (tc(8), "ingress_block"), as in `firewall.tc`."""
VISITOR_RULES = """\
add set inet quorate visitor {{ type ipv4_addr; flags timeout; elements = {{ {0} timeout {2}s }}; }}
insert rule inet quorate input tcp dport {1} ip saddr @visitor accept
"""
VISITOR_FILTER = (
    f"filter add block {BLOCK} protocol ip pref 9 flower ip_proto tcp src_ip {{}} dst_port {{}} action pass\n"
)


def main(command: str = "", address: str = "", port: str = "", seconds: str = "0") -> int:
    """Loads the firewall. Returns the exit status of the command that failed, or 0."""
    if command:
        with open(VISITOR, "w", encoding="utf-8") as file:
            file.write(f"{address} {port} {int(time.time()) + int(seconds)}\n" if command == "admit" else "")
            file.flush()
            os.fsync(file)
    if not os.path.exists(NFT) and not os.path.getsize(FILTERS):
        return 0  # a compute node that never had rules
    loaded = subprocess.run([NFT, *users(), "--file", RULES], capture_output=True, text=True)
    if loaded.returncode == 0:
        return admit(VISITOR_RULES, NFT, "--file", "-")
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
    return subprocess.run([TC, "-batch", FILTERS]).returncode or admit(VISITOR_FILTER, TC, "-batch", "-")


def admit(template: str, *argv: str) -> int:
    """Gives a command the rules for the visitor, if there is one. Returns its exit status."""
    with contextlib.suppress(FileNotFoundError, ValueError), open(VISITOR, encoding="utf-8") as file:
        address, port, end = file.read().split()
        if (left := int(end) - int(time.time())) > 0:
            return subprocess.run(argv, input=template.format(address, port, left), text=True).returncode
    return 0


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
    sys.exit(main(*sys.argv[1:]))
