"""Checks of services: their hosts, keys that have an effect, schedules, and the other services that they need."""

from collections.abc import Iterator

from quorate.cluster.evacuation import SERVERS
from quorate.cluster.findings import Path, Problem, quoted, repeated, suggestion, unused_key
from quorate.cluster.keys.schema import DEPENDS_ON, WrittenCluster
from quorate.cluster.model import Api, Cluster, Database, Messaging, is_replicated


def problems(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    """All problems of services."""
    for check in (
        _at_least_one_service,
        _placed_on_declared_nodes,
        _placed_on_enough_nodes,
        _galera_keys_have_galera,
        _arbitrator_is_a_third_node,
        _volume_keys_have_a_volume,
        _bucket_keys_have_a_bucket,
        _shared_keys_have_a_key_manager,
        _schedules_can_be_kept,
        _required_services_are_declared,
        _objectives_of_services,
    ):
        yield from check(written, cluster)


def _at_least_one_service(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    if cluster.services == type(cluster.services)():
        what, todo = "no service is declared", "Declare at least one, for example `services: {database: }`."
        yield Problem("no-service", ("services",), what, todo=todo, whole=True, at_key=True)


def _placed_on_declared_nodes(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    for name, service in cluster.services.declared().items():
        for index, node in enumerate(service.on):
            if node not in cluster.nodes:
                yield Problem(
                    "undeclared-node",
                    ("services", name, "on", index),
                    f"{name} is placed on {quoted(node)}, which isn't declared under `nodes`",
                    todo=suggestion(node, cluster.nodes),
                    also=(("nodes", node),),
                )


def _placed_on_enough_nodes(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    """Each service needs enough nodes to tolerate the loss of any one."""
    for name, service in cluster.services.declared().items():
        twice = repeated(service.on)
        path: Path = ("services", name, "on", *twice)
        count = len(service.on)
        also: tuple[Path, ...] = (("nodes",), ("services", name, "replicated_by"), ("services", name, "store"))
        on_volume = is_replicated(service)
        if on_volume and (count != 2 or twice):
            what = f"a DRBD volume needs exactly two nodes, not {'one twice' if twice else count}"
            means = "DRBD 8.4 replicates to exactly one peer."
            yield Problem("drbd-pair", path, what, means, "List two nodes.", also=also)
        elif isinstance(service, Database) and service.arbitrator:
            if count != 2 or twice:
                what = f"an arbitrator needs exactly two nodes with data, not {'one twice' if twice else count}"
                means = "Two of three members are a majority. A fourth one adds no fault tolerance."
                also = (*also, ("services", name, "arbitrator"))
                yield Problem("galera-nodes", path, what, means, "List two nodes, or remove `arbitrator`.", also=also)
        elif isinstance(service, Database) and not on_volume and (count != 3 or twice):
            what = f"a Galera cluster needs exactly three nodes, not {'one twice' if twice else count}"
            means = "Two of three Galera nodes are a majority, and continue when one is lost."
            yield Problem(
                "galera-nodes", path, what, means, "List three nodes, or two and `arbitrator: NODE`.", also=also
            )
        elif isinstance(service, Messaging) and not on_volume and (count < 3 or count % 2 == 0):
            nodes = f"{count} node{'s' if count > 1 else ''}"
            yield Problem(
                "broker-count",
                path,
                f"quorum queues on {nodes} tolerate the loss of {(count - 1) // 2 or 'none'}",
                "A queue needs a majority of its brokers. An even number adds a broker but no fault tolerance.",
                "List three or five nodes. For two nodes, write `replicated_by: drbd`.",
                also=also,
            )
        elif isinstance(service, Api) and count < 2:
            what, means = f"{name} runs on only one node", "If that node fails, the service is down until it is back."
            yield Problem("one-instance", path, what, means, "List two or more nodes.", also=also)


def _galera_keys_have_galera(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    given, database = written.services.database, cluster.services.database
    if not given or not database or database.replicated_by == "galera":
        return
    above: Path = ("services", "database")
    for key in ("arbitrator", "member_timeout"):
        if getattr(given, key):
            what, todo = f"`{key}` has no effect on a DRBD volume", "Remove it, or write `replicated_by: galera`."
            yield unused_key((*above, key), what, todo, (*above, "replicated_by"))


def _arbitrator_is_a_third_node(_written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    database = cluster.services.database
    if not database or not (node := database.arbitrator):
        return
    above: Path = ("services", "database")
    path = (*above, "arbitrator")
    if node not in cluster.nodes:
        what = f"the arbitrator is placed on {quoted(node)}, which isn't declared under `nodes`"
        yield Problem("undeclared-node", path, what, todo=suggestion(node, cluster.nodes), also=(("nodes", node),))
    elif node in database.on:
        what, means = f"{node} has both MariaDB and the arbitrator", "Its failure would take two of the three votes."
        yield Problem("galera-nodes", path, what, means, "Name a node that isn't in `on`.", also=((*above, "on"),))


def _volume_keys_have_a_volume(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    """Only a service on a DRBD volume uses `size` and `vip`. A warning, because released versions accept such files."""
    given, services = written.services, cluster.services
    unused: list[tuple[str, str, str]] = []
    if given.messaging and services.messaging and services.messaging.replicated_by != "drbd":
        unused += [("messaging", key, "replicated_by") for key in ("size", "vip") if getattr(given.messaging, key)]
    if given.image and given.image.size and services.image and not is_replicated(services.image):
        unused += [("image", "size", "store")]
    if given.block_storage and services.block_storage and not is_replicated(services.block_storage):
        unused += [("block-storage", key, "store") for key in ("size", "vip") if getattr(given.block_storage, key)]
    for service, key, chosen_by in unused:
        above, what = ("services", service), f"`{key}` has no effect on {service} without a DRBD volume"
        yield unused_key((*above, key), what, f"Remove it, or write `{chosen_by}: drbd`.", (*above, chosen_by))


def _bucket_keys_have_a_bucket(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    database = cluster.services.database
    backup = database.backup if database else None
    for key in ("endpoint", "region"):
        if backup and getattr(backup, key) and not backup.to.startswith("s3://"):
            path = ("services", "database", "backup")
            what = f"`{key}` has no effect on backups that aren't stored in S3"
            yield unused_key((*path, key), what, "Remove it, or write `to: s3://BUCKET/PREFIX`.", (*path, "to"))


def _shared_keys_have_a_key_manager(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    if cluster.services.compute and cluster.services.compute.move_encrypted and not cluster.services.key_manager:
        yield Problem(
            "bad-setting",
            ("services", "compute", "move_encrypted"),
            "`move_encrypted` has no effect without a key manager",
            todo="Add `key-manager:` under `services`, or remove this key.",
            also=(("services",),),
            at_key=True,
        )


def _schedules_can_be_kept(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    database = cluster.services.database
    backup, path = database.backup if database else None, ("services", "database", "backup")
    if backup and backup.every and "://" not in backup.to:
        yield Problem(
            "unscheduled",
            (*path, "every"),
            "backups into a folder on your machine can't be scheduled",
            "The database's hosts make scheduled backups, and can't write to that folder.",
            "Write an address with `ssh://` or `s3://`. Or remove `every`, and run `quorate backup` with cron.",
            also=((*path, "to"),),
        )
    if backup and backup.keep and not backup.every:
        yield Problem(
            "unscheduled",
            (*path, "keep"),
            "`keep` needs a schedule",
            "Only the schedule deletes backups.",
            "Write `every`, for example `every: 6h`. Or remove `keep`, and delete old backups yourself.",
            also=((*path, "every"),),
        )
    if backup and backup.keep and backup.every and backup.keep < backup.every:
        what = "`keep` is shorter than `every`"
        means = "Then there would be only one backup."
        yield Problem("unscheduled", (*path, "keep"), what, means, "Write a longer time.", also=((*path, "every"),))


def _required_services_are_declared(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    declared = cluster.services.declared()
    needs: list[tuple[Path, str, tuple[str, ...]]] = [
        (("services", name), f"{name} needs", DEPENDS_ON.get(name, ())) for name in declared
    ]
    if cluster.compute_nodes:
        needs.append((("compute-nodes",), "compute nodes need", ("compute", "network")))
    for path, who, needed in needs:
        if missing := [other for other in needed if other not in declared]:
            yield Problem(
                "missing-service",
                path,
                f"{who} {' and '.join(missing)}, which {'is' if len(missing) == 1 else 'are'} not declared",
                todo=f"Add {', '.join(f'`{other}:`' for other in missing)} under `services`.",
                also=tuple(("services", other) for other in missing),
                at_key=True,
            )


def _objectives_of_services(written: WrittenCluster, cluster: Cluster) -> Iterator[Problem]:
    services = list(cluster.objectives)
    for name in written.objectives:
        if name == SERVERS and written.services.compute:
            if written.services.compute.evacuate is not None:
                continue
            what, todo = (
                "servers have an objective, but stop with their node",
                "Write `evacuate: true` under `compute`.",
            )
            yield Problem(
                "impossible-objective", ("objectives", name), what, todo=todo, also=(("services",),), at_key=True
            )
        elif name not in ("default", *services):
            yield Problem(
                "undeclared-service",
                ("objectives", name),
                f"there is an objective for {quoted(name)}, which isn't declared under `services`",
                todo=suggestion(name, ["default", *services]),
                also=(("services",),),
                whole=True,
                at_key=True,
            )
