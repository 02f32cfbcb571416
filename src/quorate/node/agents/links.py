"""Resource agent `ocf:quorate:links`: reports lost network links as node attributes, for rules in the cluster.

A node that loses its link to the clients' network is still a member over the other ring, so Pacemaker notices nothing.
The agent starts a process, the watcher. Every two seconds it sends ICMP echo requests to the other nodes on each
network. It sets `link-NETWORK` to 0 if no node answers, and to 1 once one answers again.
`quorate.services.blocks.links` has the rules on these attributes.

- **A monitor only looks at the age of the watcher's last check**, in a shell (`links.sh`). If the watcher has failed or
  hangs, the monitor calls this program. It checks the links itself, so the cluster gets the reason if that fails, and
  starts the watcher again.
- **A dead link is no failure of this resource.** The scheduler decides on the reaction, as it knows the links of all
  nodes.
- **The nodes ask each other**, because a cluster file names no other address that must answer. That takes three nodes:
  if two don't reach each other, neither knows whose link is dead. `quorate check` reports links that can't be
  monitored in this way (`link-unwatched`).
- **A link that was never dead has no attribute.** With each new attribute Pacemaker computes its actions again, and
  first waits for those that run. The start of a broker takes half a minute.
- **Attributes are dampened** (attrd_updater(8), `--delay`). If a whole network fails, the nodes notice it one after the
  other. The delay is longer than that, so the scheduler gets all attributes together. Otherwise it would move resources
  to the node that notices last.
- **Requests don't pass routers** (`SO_DONTROUTE`). An answer over another network would prove nothing.
"""

import contextlib
import fcntl
import os
import signal
import socket
import struct
import sys
import time

from quorate.node.agents import ocf

NETWORKS = ocf.Parameter(
    "networks",
    "",
    "The networks to monitor, each as NETWORK:NODE=ADDRESS,NODE=ADDRESS..., separated by spaces. A node monitors the "
    "networks on which it has an address, by requests to the other nodes",
)
DAMPENING = ocf.Parameter(
    "dampening",
    "5",
    "Seconds without another change until the cluster gets a change; must be longer than a check and its interval",
    "integer",
)

INTERVAL = 2
"""Seconds between two checks."""
WATCHER_TIMEOUT = 10
"""Seconds without a check after which the watcher counts as failed."""
WAIT = 0.5
"""Seconds to wait for answers to one round of requests."""
ROUNDS = 2
"""Rounds of requests, so that one lost packet doesn't count as a dead link."""
REFRESH = 60
"""Seconds after which unchanged attributes are set again, in case the cluster has lost them."""

DEAD, ALIVE = "0", "1"

ECHO_REPLY, ECHO_REQUEST = 0, 8
SOL_RAW, ICMP_FILTER = 255, 1
"""From <linux/icmp.h>; Python has no names for them."""

FLOCK = "hhqqi"
"""The format of `struct flock`, fcntl(2): type, whence, start, length and pid."""
LOG = "/dev/log"
"""The socket of the system log."""


def start() -> int:
    """Checks all links, sets the attributes, and starts the watcher."""
    end_watcher()
    report(check(), reported() or {}, again=True)
    start_watcher()
    return ocf.SUCCESS


def stop() -> int:
    """Ends the watcher and deletes the attributes. Without an attribute its rules don't apply."""
    end_watcher()
    for network in networks():
        try:
            update(network, "--delete")
        except ocf.ActionFailed as failed:  # after a failed stop Pacemaker would fence the node
            ocf.warn(failed.reason)
    for file in (watcher_file(), state_file()):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(file)
    return ocf.SUCCESS


def monitor() -> int:
    """Checks the links in place of the watcher, and starts it again."""
    if reported() is None:
        return ocf.NOT_RUNNING
    end_watcher()
    renew()
    start_watcher()
    return ocf.SUCCESS


def validate() -> int:
    """Fails if a parameter is invalid or requests can't be sent."""
    DAMPENING.seconds  # noqa: B018
    if not NETWORKS.value.split():
        raise ocf.ActionFailed("networks: this parameter is required", ocf.ERR_CONFIGURED)
    networks()
    open_socket().close()
    return ocf.SUCCESS


def start_watcher() -> None:
    """Starts the watcher, in a process group of its own: Pacemaker kills that of an action which takes too long."""
    with open(watcher_file(), "w") as file:
        prolong(file.fileno(), WATCHER_TIMEOUT)
        read_end, write_end = os.pipe()
        if os.fork() == 0:
            os.setsid()
            use_log()
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            os.close(write_end)
            sys.exit(watch(file.fileno()))
        os.close(write_end)
        os.read(read_end, 1)  # returns when the watcher has its lock, so the next action can end it


def watch(file: int) -> int:
    """Checks the links until this fails, the resource is stopped, or `quorate apply` has replaced this program."""
    before = version()
    try:
        time.sleep(INTERVAL)
        while version() == before and reported() is not None:
            renew()
            prolong(file, WATCHER_TIMEOUT)
            time.sleep(INTERVAL)
    finally:
        prolong(file, 0)  # The next monitor continues.
    return ocf.SUCCESS


def prolong(file: int, seconds: int) -> None:
    """Sets how long the watcher counts as working: until the modification time of its file."""
    until = time.time() + seconds
    os.utime(file, (until, until))


def version() -> float:
    """When the file that starts this program was written. It changes with the modules."""
    return os.stat(sys.argv[0]).st_mtime


def end_watcher() -> None:
    """Ends the watcher, even if it hangs, and the program that it may run. The kernel knows the owner of its lock."""
    try:
        file = os.open(watcher_file(), os.O_RDWR)
    except FileNotFoundError:
        return
    try:
        owner = fcntl.fcntl(file, fcntl.F_GETLK, struct.pack(FLOCK, fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0))
        if pid := struct.unpack(FLOCK, owner)[-1]:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(pid, signal.SIGKILL)
            fcntl.lockf(file, fcntl.LOCK_EX)  # waits for its end
    finally:
        os.close(file)


def use_log() -> None:
    """Sends the messages of this process, and of the programs that it starts, to the system log."""
    with open("/proc/self/comm", "w") as name:  # The log shows it.
        name.write("quorate-links")
    nothing = os.open(os.devnull, os.O_RDWR)
    for each in (0, 1, 2):
        os.dup2(nothing, each)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as log, contextlib.suppress(OSError):
        log.connect(LOG)
        os.dup2(log.fileno(), 2)


def renew() -> None:
    """Checks the links and sets the attributes that have changed. Each minute it also looks for lost ones."""
    if again := abs(time.time() - os.stat(state_file()).st_mtime) > REFRESH:
        ocf.remind()
    report(check(), reported() or {}, again)


def networks() -> "dict[str, list[str]]":
    """By network of this node: the addresses of the other nodes."""
    # Pacemaker's name of this node.
    here = os.environ.get("OCF_RESKEY_CRM_meta_on_node") or os.uname().nodename  # noqa: SIM112
    found = {}
    for word in NETWORKS.value.split():
        network, _, rest = word.partition(":")
        nodes = dict(pair.partition("=")[::2] for pair in rest.split(","))
        if not network or not all(name and is_address(address) for name, address in nodes.items()):
            raise ocf.ActionFailed(f"networks: {word!r} is not NETWORK:NODE=ADDRESS,...", ocf.ERR_CONFIGURED)
        if nodes.pop(here, None) is not None:
            if not nodes:
                raise ocf.ActionFailed(f"networks: {network} has no other node", ocf.ERR_CONFIGURED)
            found[network] = list(nodes.values())
    return found


def is_address(word: str) -> bool:
    """Whether this is an IPv4 address. A name isn't valid, as a monitor must not wait for a name server."""
    numbers = word.split(".")
    return len(numbers) == 4 and all(number.isdigit() and int(number) < 256 for number in numbers)


def check() -> "dict[str, str]":
    """By network: DEAD or ALIVE. Returns with the first answer from each network, or after all rounds."""
    nodes = networks()
    silent = set(nodes)
    # The socket also receives answers to requests of other programs.
    identity = (os.getpid() & 0xFFFF).to_bytes(2, "big")
    token = os.urandom(8)
    requests = open_socket()
    try:
        for number in range(ROUNDS):
            for network in silent:
                for address in nodes[network]:
                    send(requests, address, echo(ECHO_REQUEST, identity, number, token))
            deadline = time.monotonic() + WAIT
            while silent and (left := deadline - time.monotonic()) > 0:
                address, answer = receive(requests, left)
                if answer in [echo(ECHO_REPLY, identity, before, token) for before in range(number + 1)]:
                    silent = {network for network in silent if address not in nodes[network]}
    finally:
        requests.close()
    return {network: DEAD if network in silent else ALIVE for network in nodes}


def open_socket() -> socket.socket:
    """A socket that sends ICMP echo requests and receives only echo replies."""
    try:
        requests = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP)
    except PermissionError:
        raise ocf.ActionFailed("only root can send ICMP requests", ocf.ERR_INSTALLED) from None
    requests.setsockopt(SOL_RAW, ICMP_FILTER, (0xFFFFFFFF & ~(1 << ECHO_REPLY)).to_bytes(4, sys.byteorder))
    # Only hosts on the same network are reached, not those behind a router.
    requests.setsockopt(socket.SOL_SOCKET, socket.SO_DONTROUTE, 1)
    return requests


def send(requests: socket.socket, address: str, packet: bytes) -> None:
    """Sends one request. An error, such as a missing route or carrier, counts as no answer."""
    with contextlib.suppress(OSError):
        requests.sendto(packet, (address, 0))


def receive(requests: socket.socket, patience: float) -> "tuple[str, bytes]":
    """The next answer with its sender's address; both empty if there is none within `patience` seconds."""
    # struct timeval. Zero would mean no limit.
    limit = max(int(patience * 1_000_000), 1)
    timeval = (limit // 1_000_000).to_bytes(8, sys.byteorder) + (limit % 1_000_000).to_bytes(8, sys.byteorder)
    requests.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, timeval)
    try:
        packet, (address, _) = requests.recvfrom(256)
    except OSError:
        return "", b""
    return address, packet[(packet[0] & 0x0F) * 4 :]


def echo(kind: int, identity: bytes, number: int, token: bytes) -> bytes:
    """An echo message (RFC 792) with its checksum (RFC 1071)."""
    rest = identity + number.to_bytes(2, "big") + token
    words = [int.from_bytes(rest[at : at + 2], "big") for at in range(0, len(rest), 2)]
    total = sum(words, kind << 8)
    total = (total & 0xFFFF) + (total >> 16)
    total = (total & 0xFFFF) + (total >> 16)
    return bytes([kind, 0]) + (~total & 0xFFFF).to_bytes(2, "big") + rest


def report(found: "dict[str, str]", before: "dict[str, str]", again: bool) -> None:
    """Sets the attributes that have changed since `before`, or with `again` those of all dead links, too."""
    for network, value in found.items():
        changed = value != before.get(network, ALIVE)
        if changed and value == DEAD:
            ocf.warn(f"no other node answers on {network}")
        if changed or (again and value == DEAD):
            update(network, f"--update={value}", f"--delay={DAMPENING.seconds}s")
    if again or found != before:
        folder, name = os.path.split(state_file())
        os.makedirs(folder, exist_ok=True)
        with open(f"{folder}/.{name}", "w") as file:
            file.write("".join(f"{network}={value}\n" for network, value in found.items()))
        os.replace(f"{folder}/.{name}", state_file())


def reported() -> "dict[str, str] | None":
    """The last result that was reported; None if the resource isn't started."""
    try:
        with open(state_file()) as file:
            return dict(line.partition("=")[::2] for line in file.read().splitlines())
    except FileNotFoundError:
        return None


def state_file() -> str:
    """The file with the last reported result. A reboot deletes it, and the attributes, too."""
    folder = os.environ.get("HA_RSCTMP", "/run/resource-agents")
    return f"{folder}/quorate-links-{os.environ.get('OCF_RESOURCE_INSTANCE', 'links').replace(':', '-')}"


def watcher_file() -> str:
    """The file that the watcher locks. `links.sh` has the same name."""
    return f"{state_file()}.watcher"


def update(network: str, *words: str) -> None:
    """Changes a network's attribute of this node."""
    status = os.spawnlp(os.P_WAIT, "attrd_updater", "attrd_updater", f"--name=link-{network}", *words)
    if status == 127:
        raise ocf.ActionFailed("attrd_updater isn't installed on this host", ocf.ERR_INSTALLED)
    if status != 0:
        raise ocf.ActionFailed(f"attrd_updater can't set link-{network}: status {status}")


def main() -> None:
    """Carries out the action that Pacemaker requests."""
    ocf.run(
        "links",
        "Reports lost network links as node attributes\n"
        "Sends ICMP echo requests to the other nodes on each network. Sets link-NETWORK to 0 if no node answers, and "
        "to 1 once one answers again. Rules on these attributes move resources that clients can't reach. A dead link "
        "is no failure of this resource.",
        [NETWORKS, DAMPENING],
        [
            ocf.Action("start", start, timeout=20),
            ocf.Action("stop", stop, timeout=20),
            ocf.Action("monitor", monitor, timeout=20, interval=2),
            ocf.Action("validate-all", validate, timeout=10),
        ],
    )


if __name__ == "__main__":
    main()
