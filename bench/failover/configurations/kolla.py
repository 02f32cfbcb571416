"""keepalived, HAProxy and Galera, as kolla-ansible configures them.

Source: https://github.com/openstack/kolla-ansible, branch stable/2025.1. In ansible/: roles/mariadb (defaults/main.yml,
templates/galera.cnf.j2), roles/loadbalancer (templates/haproxy, templates/keepalived, tasks/config-host.yml),
roles/haproxy-config and module_utils/kolla_systemd_worker.py. Options and time-outs are those of the source, with
`enable_proxysql: no`: Debian has no package of ProxySQL.

Differences that are due to the lab:

- Units of systemd run the programs, not containers. They have the restart policy of kolla-ansible's units.
- `innodb_log_file_size` is 256 MiB instead of 2 GiB, because a node's disk has 4 GB.
- `skip-name-resolve`: the lab has no name server, and its nodes lose changes of /etc/hosts when they start.
- `clustercheck` is a shorter program with the answers of the original.
- HAProxy's statistics and the health checks of the container engine are left out. They restart nothing.

The last node has the highest priority for the address, and HAProxy prefers the first server. So the address isn't on
the active node.
"""

import asyncio
from collections.abc import Sequence

from bench.shared.place import Place
from bench.shared.waiting import reach, require

from quorate.drill.audit.phases import Signs
from quorate.drill.faults import Fault, Tools
from quorate.drill.faults.targets import Target
from quorate.errors import HostError
from quorate.hosts import NewFile
from quorate.progress import Progress
from quorate.site import Site

MARIADB, CHECK = "kolla-mariadb-container.service", "kolla-mariadb_clustercheck-container.service"
DATA = "/var/lib/mysql"
LOGS = "/var/log/kolla/mariadb"
SETTINGS = "/etc/kolla/mariadb/galera.cnf"
BOOTSTRAP = "/run/kolla-bootstrap"
"""Contains the option that makes the first server begin a new cluster."""
CLUSTER_CHECK, ALIVE_CHECK = "/usr/local/bin/clustercheck", "/usr/local/bin/check_alive"
KERNEL = "/etc/sysctl.d/90-kolla.conf"
SOCKET = "/run/haproxy/haproxy.sock"
MONITOR = "haproxy"
"""The account without a password that checks the state of the servers."""
STATUS = "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'wsrep_%s'"
MEMORY_SHARE = 0.4
"""Of the node's memory, for InnoDB's buffer pool."""
START_LIMIT = 300.0


class Kolla:
    """Implements `Configuration`."""

    title = "keepalived, HAProxy and Galera, kolla-ansible 2025.1"
    counterpart = "quorate-galera"
    cluster_file = "galera.yaml"
    packages = ("keepalived", "socat")
    server = ""

    @property
    def planned(self) -> Fault:
        """The container of the database is stopped, as by `kolla-ansible stop --limit NODE`."""
        return Fault(
            name="container-stopped",
            needs=("commands",),
            description="MariaDB's container is stopped on {target}",
            inject=_stop,
            heal=_start,
        )

    def set_up(self, site: Site, progress: Progress) -> None:
        """Configures the nodes and starts the cluster."""
        asyncio.run(self._set_up(site, progress))

    async def _set_up(self, site: Site, progress: Progress) -> None:
        nodes = tuple(site.cluster.nodes)
        first, *others = nodes
        async with site.hosts() as hosts:
            place = Place(site, hosts)
            with progress.phase("Files"):
                await asyncio.gather(*(place.put(node, *files(site, node)) for node in nodes))
                await place.run(nodes, "install", "--directory", "--owner=mysql", LOGS)
                await place.run(nodes, "find", DATA, "-mindepth", "1", "-delete")
                await place.run(nodes, "systemctl", "daemon-reload")
                await place.run(nodes, "sysctl", "--quiet", f"--load={KERNEL}")
            with progress.phase(f"First server, on {first}") as say:
                await place.run([first], "mariadb-install-db", "--user=mysql", f"--datadir={DATA}", timeout=180)
                await place.put(first, NewFile(BOOTSTRAP, b"BOOTSTRAP_ARGS=--wsrep-new-cluster\n"))
                await place.start([first], MARIADB)
                await require(lambda: _unsynced(place, [first]), START_LIMIT, say)
                await (await hosts.host(first)).run("mariadb", "--skip-ssl", input=accounts(_password(site)))
            for node in others:
                with progress.phase(f"Server on {node}") as say:
                    await place.start([node], MARIADB)
                    await require(lambda node=node: _unsynced(place, [node]), START_LIMIT, say)  # type: ignore[misc]
            with progress.phase(f"Restart without the option for a new cluster, on {first}") as say:
                await place.run([first], "rm", BOOTSTRAP)
                await place.run([first], "systemctl", "restart", MARIADB, timeout=120)
                await require(lambda: _unsynced(place, nodes), START_LIMIT, say)
            with progress.phase("HAProxy and keepalived") as say:
                await place.start(nodes, CHECK, "haproxy.service")
                for some in (nodes[-1:], nodes[:-1]):  # without preemption, the first one would keep the address
                    await place.start(some, "keepalived.service")
                    await require(lambda: _without_address(place, nodes[-1:]), START_LIMIT, say)
                await require(lambda: self.missing(place), START_LIMIT, say)

    def signs(self, site: Site) -> Signs:
        """None: the journals have no message for a phase that the others have, too."""
        return {}

    async def active(self, place: Place) -> str:
        """The server that answers at the address. Raises HostError if there is none."""
        address = place.site.design.services["database"].address
        command = ("mariadb", "--skip-ssl", f"--host={address}", f"--user={MONITOR}", "--connect-timeout=5")
        error = HostError("no node answers")
        for node in place.site.cluster.nodes:
            try:
                (answer,) = await place.run([node], *command, "-NBe", "SELECT @@wsrep_node_name", timeout=15)
                return answer.stdout.strip()
            except HostError as failed:
                error = failed
        raise error

    async def missing(self, place: Place) -> list[str]:
        """Servers without all data, and clients that aren't back on the first server."""
        nodes = tuple(place.site.cluster.nodes)
        if found := await _unsynced(place, nodes):
            return found
        active = await self.active(place)
        return [] if active == nodes[0] else [f"HAProxy still sends clients to {active}"]

    async def tidy(self, place: Place) -> None:
        """Moves the address away from the first server, as in a new cluster. Nothing records failures."""
        first, *others = place.site.cluster.nodes
        if not await _without_address(place, [first]):
            await place.run([first], "systemctl", "restart", "keepalived.service")
            await reach(lambda: _without_address(place, others), START_LIMIT, print)


async def _stop(tools: Tools, target: Target) -> None:
    assert tools.commands
    for node in target.nodes:
        await tools.commands.run(node, "systemctl", "stop", MARIADB)


async def _start(tools: Tools, target: Target) -> None:
    assert tools.commands
    for node in target.nodes:
        await tools.commands.run(node, "systemctl", "start", MARIADB)


async def _unsynced(place: Place, nodes: Sequence[str]) -> list[str]:
    """The servers that don't have all data, or don't see all others. One that is still alone has no others to see."""
    statement = "; ".join(STATUS % name for name in ("local_state_comment", "cluster_size"))

    async def one(node: str) -> str:
        try:
            (answer,) = await place.run([node], "mariadb", "--skip-ssl", "-NBe", statement, timeout=15)
        except HostError:
            return f"MariaDB on {node} doesn't answer"
        state, size = answer.stdout.splitlines()
        if state != "Synced":
            return f"MariaDB on {node} is {state}"
        return "" if int(size) >= len(nodes) else f"MariaDB on {node} sees {size} of {len(nodes)} servers"

    return [line for line in await asyncio.gather(*map(one, nodes)) if line]


async def _without_address(place: Place, nodes: Sequence[str]) -> list[str]:
    """A sentence, unless one of these nodes has the address."""
    address = place.site.design.services["database"].address
    answers = await place.run(nodes, "ip", "-brief", "address", "show", "to", str(address))
    return [] if any(answer.stdout for answer in answers) else [f"the address isn't on {' or '.join(nodes)}"]


def _password(site: Site) -> str:
    """The password of the database's administrator. Any secret of the lab will do."""
    return site.secrets.read("bmc-ctl1").decode()


def accounts(password: str) -> str:
    """The administrator, who also copies the data to new servers, and the account for checks."""
    return f"""
ALTER USER root@localhost IDENTIFIED VIA unix_socket OR mysql_native_password USING PASSWORD('{password}');
CREATE USER root@'%' IDENTIFIED BY '{password}';
GRANT ALL ON *.* TO root@'%' WITH GRANT OPTION;
CREATE USER {MONITOR}@'%';
GRANT USAGE, REPLICATION CLIENT ON *.* TO {MONITOR}@'%';
"""


def files(site: Site, node: str) -> tuple[NewFile, ...]:
    """All files of a node."""
    addresses = {name: str(each.address_on("management")) for name, each in site.cluster.nodes.items()}
    own, vip = addresses[node], str(site.design.services["database"].address)
    texts = {
        SETTINGS: galera(node, addresses, _password(site)),
        f"/etc/systemd/system/{MARIADB}": unit(
            f"/usr/bin/mariadbd-safe --defaults-file={SETTINGS} $BOOTSTRAP_ARGS", f"EnvironmentFile=-{BOOTSTRAP}\n"
        ),
        f"/etc/systemd/system/{CHECK}": unit(
            f"/usr/bin/socat -d -lf{LOGS}/clustercheck.log tcp-l:4569,fork,reuseaddr,bind={own} EXEC:{CLUSTER_CHECK}"
        ),
        "/etc/haproxy/haproxy.cfg": haproxy(addresses, vip),
        "/etc/keepalived/keepalived.conf": keepalived(list(addresses).index(node) + 1, vip),
        KERNEL: "net.ipv4.ip_nonlocal_bind = 1\nnet.unix.max_dgram_qlen = 128\n",
    }
    programs = {CLUSTER_CHECK: cluster_check(own), ALIVE_CHECK: f'{SHELL}echo "show info" | {SOCAT} > /dev/null\n'}
    return (
        *(NewFile(path, text.encode(), 0o640, group="mysql") for path, text in texts.items() if path == SETTINGS),
        *(NewFile(path, text.encode()) for path, text in texts.items() if path != SETTINGS),
        *(NewFile(path, text.encode(), 0o755) for path, text in programs.items()),
    )


SHELL = "#!/bin/sh\n"
SOCAT = f"socat unix-connect:{SOCKET} stdio"


def unit(command: str, more: str = "") -> str:
    """A unit in place of a container, with the restart policy `unless-stopped`."""
    return f"""[Unit]
After=network-online.target
Wants=network-online.target
StartLimitInterval=120
StartLimitBurst=10

[Service]
User=mysql
Group=mysql
LimitNOFILE=1048576
{more}ExecStart={command}
Restart=always
RestartSec=11
SuccessExitStatus=143

[Install]
WantedBy=multi-user.target
"""


def galera(node: str, addresses: dict[str, str], password: str, memory: int = 1024) -> str:
    """MariaDB's settings. `memory` is that of the node in MiB."""
    own = addresses[node]
    return f"""[mysqld]
basedir=/usr
bind-address={own}
port=3306
log_error={LOGS}/mariadb.log
log_bin=mysql-bin
binlog_format=ROW
expire_logs_days=14
default-storage-engine=innodb
innodb_autoinc_lock_mode=2
collation-server=utf8_general_ci
init-connect='SET NAMES utf8'
character-set-server=utf8
datadir={DATA}/
wsrep_cluster_address=gcomm://{",".join(f"{address}:4567" for address in addresses.values())}
wsrep_provider_options=gmcast.listen_addr=tcp://{own}:4567;ist.recv_addr={own}:4568;
wsrep_node_address={own}:4567
wsrep_sst_receive_address={own}:4444
wsrep_provider=/usr/lib/galera/libgalera_smm.so
wsrep_cluster_name="openstack"
wsrep_node_name={node}
wsrep_sst_method=mariabackup
wsrep_sst_auth=root:{password}
wsrep_slave_threads=4
wsrep_on=ON
max_connections=10000
key_buffer_size='64M'
max_heap_table_size='64M'
tmp_table_size='64M'
innodb_buffer_pool_size='{round(memory * MEMORY_SHARE)}M'
innodb_log_file_size='256M'

skip-name-resolve

[server]
pid-file={DATA}/mariadb.pid
"""


def haproxy(addresses: dict[str, str], vip: str) -> str:
    """HAProxy's settings. It sends all clients to the first server that works."""
    servers = "".join(
        f"    server {name} {address}:3306 check port 4569 inter 2000 rise 2 fall 5{' backup' if number else ''}\n"
        for number, (name, address) in enumerate(addresses.items())
    )
    return f"""global
    chroot /var/lib/haproxy
    user haproxy
    group haproxy
    log /dev/log local1
    maxconn 40000
    nbthread 1
    stats socket {SOCKET} mode 660

defaults
    log global
    option redispatch
    retries 3
    timeout http-request 10s
    timeout http-keep-alive 10s
    timeout queue 1m
    timeout connect 10s
    timeout client 1m
    timeout server 1m
    timeout check 10s
    balance roundrobin
    maxconn 10000

frontend mariadb_front
    mode tcp
    option clitcpka
    timeout client 3600s
    bind {vip}:3306
    default_backend mariadb_back

backend mariadb_back
    mode tcp
    option srvtcpka
    timeout server 3600s
    option httpchk
{servers}"""


def keepalived(priority: int, vip: str) -> str:
    """The settings of keepalived."""
    return f"""vrrp_script check_alive {{
    script "{ALIVE_CHECK}"
    interval 2
    fall 2
    rise 10
}}

vrrp_instance kolla_internal_vip_51 {{
    state BACKUP
    nopreempt
    interface management
    virtual_router_id 51
    priority {priority}
    advert_int 1
    virtual_ipaddress {{
        {vip} dev management
    }}
    authentication {{
        auth_type PASS
        auth_pass database
    }}
    track_script {{
        check_alive
    }}
}}
"""


def cluster_check(address: str) -> str:
    """The program that answers HAProxy's checks: 200 for a server with all data, or one that copies it to another."""
    client = f"mariadb --no-defaults --skip-ssl --connect-timeout=10 --host={address} --user={MONITOR}"
    return f"""{SHELL}state=$({client} -NBe "{STATUS % "local_state"}" 2> /dev/null)
case "$state" in
    2 | 4) status="200 OK" ;;
    *) status="503 Service Unavailable" ;;
esac
printf 'HTTP/1.1 %s\\r\\nContent-Type: text/plain\\r\\nConnection: close\\r\\nContent-Length: 0\\r\\n\\r\\n' "$status"
sleep 0.1
"""


KOLLA = Kolla()
