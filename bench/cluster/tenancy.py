# SPDX-License-Identifier: Apache-2.0
"""The parts of bench/cluster/sharded in which each transaction touches one tenant's rows."""

import argparse
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence

import peers
import systems
from growing import CPU_GROUPS, Cluster, Endpoint, run_pgbench

NODES = 4
DATABASES = 16
TENANTS = 1000
# For capped nodes: enough clients to keep all of them busy, and enough tenants that few conflict.
CAPPED_CLIENTS = 256
CAPPED_TENANTS = 32000
WARM_UP_SECONDS = 6
TURN_SECONDS = 1
BUSY_SHARE_MIN = 0.9  # of its cap
TENANT_SCHEMA = """
    CREATE TABLE tenants (tenant int PRIMARY KEY, balance bigint) {options};
    INSERT INTO tenants SELECT generate_series(1, {tenants}), 0;
    CREATE TABLE orders (tenant int REFERENCES tenants, id bigserial, total int,
                         at timestamptz, PRIMARY KEY (tenant, id)) {options};
    CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN NEW.at = now(); RETURN NEW; END';
    CREATE TRIGGER stamp BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION stamp();
    CREATE FUNCTION charge(who int, amount int) RETURNS bigint LANGUAGE plpgsql AS $$
      DECLARE owed bigint;
      BEGIN
        INSERT INTO orders (tenant, total) VALUES (who, amount);
        UPDATE tenants SET balance = balance + amount WHERE tenant = who
          RETURNING balance INTO owed;
        RETURN owed;
      END $$"""
TENANT_SCRIPT = """\\set t random(1, {tenants})
    BEGIN ISOLATION LEVEL REPEATABLE READ;
    SELECT balance FROM tenants WHERE tenant = :t;
    SAVEPOINT s;
    INSERT INTO orders (tenant, total) VALUES (:t, 0);
    SELECT charge(:t, 5);
    RELEASE s;
    COMMIT;
"""


def schema(options: str = "", tenants: int = TENANTS) -> str:
    return TENANT_SCHEMA.format(options=options, tenants=tenants)


@contextlib.contextmanager
def script_flags(tenants: int = TENANTS) -> Iterator[tuple[str, ...]]:
    with tempfile.NamedTemporaryFile("w", suffix=".sql") as script:
        print(TENANT_SCRIPT.format(tenants=tenants), file=script, flush=True)
        yield "-f", script.name, "--max-tries=100"


def measure(
    args: argparse.Namespace,
    title: str,
    doors: Sequence[Endpoint],
    seconds: Callable[[], list[float]],
) -> None:
    """Spreads the clients over the `doors`. `seconds` gives each node's processor time so far."""
    paces = {"full speed": (), "fixed rate": ("-R", str(args.rate / len(doors)))}
    with script_flags() as flags:
        clients = max(args.clients, len(doors))
        run_pgbench(doors, clients, 1, *flags)
        for door in doors:
            door.rows("ANALYZE")
        for pace, limit in paces.items():
            before = seconds()
            rate = run_pgbench(doors, clients, args.seconds, *flags, *limit)
            used = [now - then for now, then in zip(seconds(), before, strict=True)]
            print(
                f"{title}, {pace}: {rate:.0f} a second, "
                f"busiest node {1e6 * max(used) / (rate * args.seconds):.0f} us each, "
                f"the first node's share {used[0] / sum(used):.0%}",
                flush=True,
            )


def start_sharded(cluster: Cluster, replicas: int, tenants: int = TENANTS) -> str:
    """Without `replicas` it is one unsharded server. Returns a title."""
    options = f"WITH (shard_key = 'tenant', replicas = {replicas})" if replicas else ""
    cluster.add(NODES if replicas else 1).rows(schema(options, tenants))
    if replicas:
        cluster.await_shards(f"count(DISTINCT leader) = {NODES}")
    return f"tenants on {len(cluster.nodes)}, {replicas or 'no'} replicas of shards"


def tenants(args: argparse.Namespace) -> None:
    for replicas in (0, 1, 3):
        with Cluster(args.dbaspot) as cluster:
            title = start_sharded(cluster, replicas)
            measure(args, title, cluster.nodes, cluster.processor_seconds)


def cost_of_turn(cluster: Cluster, clients: int, flags: Sequence[str]) -> float:
    """The busiest node's processor time for each transaction."""
    before = cluster.processor_seconds()
    rate = run_pgbench(cluster.nodes, clients, TURN_SECONDS, *flags)
    return cluster.busiest_since(before) / (rate * TURN_SECONDS)


def turns(args: argparse.Namespace) -> None:
    """A machine's speed can change by half within seconds, so the clusters take turns.
    The second single server shows what that noise alone does to a ratio."""
    with contextlib.ExitStack() as stack:
        flags = stack.enter_context(script_flags())
        layouts = [(stack.enter_context(Cluster(args.dbaspot)), count) for count in (0, 1, 3, 0)]
        titles = [start_sharded(cluster, replicas) for cluster, replicas in layouts]
        for cluster, _ in layouts:
            cost_of_turn(cluster, args.clients, flags)
            cluster.nodes[0].rows("ANALYZE")
        rounds = [
            [cost_of_turn(cluster, args.clients, flags) for cluster, _ in layouts]
            for _ in range(args.repeats)
        ]
    for at, title in enumerate(titles[1:], 1):
        ratios = [costs[at] / costs[0] for costs in rounds]
        print(f"{title}, busiest node over one server: {describe_ratios(ratios)}", flush=True)


def describe_ratios(ratios: Sequence[float]) -> str:
    return f"median {statistics.median(ratios):.2f}, {min(ratios):.2f} to {max(ratios):.2f}"


def logged_commits(directory: str, seconds: range) -> int:
    """pgbench logs a line for each second, which begins with the time and the commits."""
    lines = (
        line.split()
        for path in pathlib.Path(directory).iterdir()
        for line in path.read_text().splitlines()
    )
    return sum(int(fields[1]) for fields in lines if int(fields[0]) in seconds)


def sleep_until(second: int) -> None:
    time.sleep(max(second - time.time(), 0))


def measure_capped(
    args: argparse.Namespace,
    title: str,
    cluster: Cluster,
    doors: Sequence[Endpoint],
    tenants: int,
) -> float:
    """Counts the commits in the middle of a run, when all clients are connected.
    Returns the busiest node's processor time for each."""
    first = int(time.time()) + WARM_UP_SECONDS
    measured = range(first, first + args.seconds)
    with contextlib.ExitStack() as stack:
        flags = stack.enter_context(script_flags(tenants))
        logs = stack.enter_context(tempfile.TemporaryDirectory())
        flags += ("--log", f"--log-prefix={logs}/commits", "--aggregate-interval=1")
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor())
        running = pool.submit(
            run_pgbench, doors, CAPPED_CLIENTS, WARM_UP_SECONDS + args.seconds + 1, *flags
        )
        sleep_until(measured.start - 1)
        with cluster.capped(args.cap):
            sleep_until(measured.start)
            before = cluster.processor_seconds()
            sleep_until(measured.stop)
            busiest = cluster.busiest_since(before)
        running.result()
        count = logged_commits(logs, measured)
    is_valid = busiest / args.seconds >= BUSY_SHARE_MIN * args.cap
    print(
        f"{title}, {args.cap} cores each: {count / args.seconds:.0f} a second, "
        f"busiest node {1e6 * busiest / count:.0f} us each"
        f"{'' if is_valid else '; this does not count, since the cap was not the limit'}",
        flush=True,
    )
    return busiest / count


def capped_shards(args: argparse.Namespace, cluster: Cluster, replicas: int) -> float:
    title = start_sharded(cluster, replicas, CAPPED_TENANTS)
    return measure_capped(args, title, cluster, cluster.nodes, CAPPED_TENANTS)


def capped_databases(args: argparse.Namespace, cluster: Cluster, replicas: int) -> float:
    first = cluster.add(NODES if replicas else 1)
    doors = [
        create_database(first, number, replicas, CAPPED_TENANTS // DATABASES)
        for number in range(DATABASES)
    ]
    if replicas:
        doors = database_doors(cluster, database_leaders(cluster), 0)
    title = f"databases on {len(cluster.nodes)}, {replicas or 'no'} replicas"
    return measure_capped(args, title, cluster, doors, CAPPED_TENANTS // DATABASES)


def capacity(args: argparse.Namespace) -> None:
    """A node has less than a core, so it gets one thread, as in a container of that size.
    A machine's speed drifts, so each round compares with its own run of one server."""
    if not os.access(CPU_GROUPS, os.W_OK):
        print(f"capacity is left out: it needs to write to {CPU_GROUPS}")
        return
    flags = ("--threads=1", f"--max-connections={2 * CAPPED_CLIENTS}")
    for layout, run in (("sharded", capped_shards), ("placed", capped_databases)):
        costs: dict[int, list[float]] = {0: [], 1: [], 3: []}
        for _ in range(args.repeats):
            for replicas, measured in costs.items():
                with Cluster(args.dbaspot, flags=flags) as cluster:
                    measured.append(run(args, cluster, replicas))
        alone = costs.pop(0)
        for replicas, measured in costs.items():
            ratios = [cost / base for cost, base in zip(measured, alone, strict=True)]
            print(
                f"{layout}, {replicas} replicas, busiest node over one server: "
                f"{describe_ratios(ratios)}",
                flush=True,
            )


def tree_seconds(pid: int) -> float:
    """Of a process and its children. Ask once those of closed connections have ended."""
    family = [str(pid), *pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    ticks = 0
    for member in family:
        with contextlib.suppress(FileNotFoundError):
            fields = pathlib.Path(f"/proc/{member}/stat").read_text().rsplit(")", 1)[1].split()
            ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def ideal(args: argparse.Namespace) -> None:
    """Four servers that share nothing, as if sharding were free. A client that connects to any of
    four nodes finds its rows elsewhere three times in four, and then only socat is in between."""
    if not shutil.which("socat"):
        print("ideal is left out: it needs socat")
        return
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Cluster(args.dbaspot)).add() for _ in range(NODES)]
        doors: list[Endpoint] = []
        relays = []
        for server in servers:
            server.rows(schema())
            address, port = server.url.split("@")[1].split("/")[0], peers.free_port()
            listen = f"TCP-LISTEN:{port},bind=127.0.0.1,fork,nodelay,backlog=256"
            relays.append(subprocess.Popen(["socat", listen, f"TCP:{address},nodelay"]))
            stack.callback(relays[-1].wait)
            stack.callback(relays[-1].terminate)
            door = Endpoint(server.name, server.url.replace(address, f"127.0.0.1:{port}"))
            systems.wait_for(lambda door=door: door.rows("SELECT 1"))  # type: ignore[misc]
            doors += [server, *[door] * (NODES - 1)]

        def seconds() -> list[float]:
            time.sleep(0.3)
            return [
                systems.usage(server.process.pid)[0] + tree_seconds(relay.pid)
                for server, relay in zip(servers, relays, strict=True)
            ]

        measure(args, f"{NODES} separate servers, clients at their own", servers, seconds)
        measure(args, f"{NODES} separate servers, three in four through socat", doors, seconds)


def in_database(node: Endpoint, number: int) -> Endpoint:
    return Endpoint(node.name, f"{node.url.rsplit('/', 1)[0]}/tenant{number}")


def create_database(
    node: Endpoint, number: int, replicas: int = 0, tenants: int = TENANTS
) -> Endpoint:
    """It is placed if it has `replicas`."""
    node.rows(f"CREATE DATABASE tenant{number}")
    if replicas:
        node.rows(f"ALTER DATABASE tenant{number} SET dbaspot.placement = auto")
    door = in_database(node, number)
    door.rows(schema(f"WITH (replicas = {replicas})" if replicas else "", tenants))
    door.rows("ALTER SEQUENCE orders_id_seq CACHE 1000")
    return door


def database_leaders(cluster: Cluster) -> list[int]:
    """Waits until each node leads an equal share of the databases."""
    text = "SELECT leader FROM dbaspot.shards WHERE table_name = 'tenants' AND state = 'ready'"
    for _ in range(peers.START_SECONDS_MAX):
        leaders = [
            row[0]
            for number in range(DATABASES)
            for row in in_database(cluster.nodes[0], number).rows(text)
        ]
        if list(collections.Counter(leaders).values()) == [DATABASES // NODES] * NODES:
            return leaders
        time.sleep(1)
    raise RuntimeError(f"the databases stay uneven: {leaders}")


def database_doors(cluster: Cluster, leaders: Sequence[int], shift: int) -> list[Endpoint]:
    """Each database at the node that is `shift` places after its leader."""
    return [
        in_database(cluster.nodes[(leader - 1 + shift) % NODES], number)
        for number, leader in enumerate(leaders)
    ]


def placed(args: argparse.Namespace) -> None:
    for size in (1, NODES):
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(Cluster(args.dbaspot)).add() for _ in range(size)]
            doors = [create_database(servers[number % size], number) for number in range(DATABASES)]

            def seconds(
                pids: Sequence[int] = tuple(server.process.pid for server in servers),
            ) -> list[float]:
                return [systems.usage(pid)[0] for pid in pids]

            measure(args, f"databases on {size} separate servers", doors, seconds)
    for replicas in (1, 3):
        with Cluster(args.dbaspot) as cluster:
            cluster.add(NODES)
            for number in range(DATABASES):
                create_database(cluster.nodes[0], number, replicas)
            leaders = database_leaders(cluster)
            for way, shift in (("their database's node", 0), ("another node", 1)):
                measure(
                    args,
                    f"placed on {NODES}, {replicas} replicas, clients at {way}",
                    database_doors(cluster, leaders, shift),
                    cluster.processor_seconds,
                )


def partition(servers: Sequence[peers.Postgres]) -> None:
    """Each server stores a range of tenants, and reaches the others through foreign partitions.
    The keys and the trigger are those of the stored partitions."""
    width = TENANTS // NODES
    for own, server in enumerate(servers):
        server.execute(
            "CREATE EXTENSION postgres_fdw;"
            f"ALTER SEQUENCE orders_id_seq INCREMENT {NODES} RESTART {own + 1};"
            f"DELETE FROM tenants WHERE (tenant - 1) / {width} <> {own}"
        )
        for table in ("tenants", "orders"):
            server.execute(
                f"ALTER TABLE {table} RENAME TO {table}{own};"
                f"CREATE TABLE {table} (LIKE {table}{own} INCLUDING DEFAULTS) "
                "PARTITION BY RANGE (tenant)"
            )
        for number, other in enumerate(servers):
            bounds = f"FOR VALUES FROM ({number * width + 1}) TO ({(number + 1) * width + 1})"
            server.execute(
                f"CREATE SERVER s{number} FOREIGN DATA WRAPPER postgres_fdw "
                f"OPTIONS (host '127.0.0.1', port '{other.port}');"
                f"CREATE USER MAPPING FOR PUBLIC SERVER s{number}"
            )
            for table in ("tenants", "orders"):
                server.execute(
                    f"ALTER TABLE {table} ATTACH PARTITION {table}{own} {bounds}"
                    if number == own
                    else f"CREATE FOREIGN TABLE {table}{number} PARTITION OF {table} "
                    f"{bounds} SERVER s{number}"
                )


def foreign(args: argparse.Namespace) -> None:
    for size in (1, NODES):
        with contextlib.ExitStack() as stack:
            servers = []
            for _ in range(size):
                directory = stack.enter_context(
                    tempfile.TemporaryDirectory(prefix="dbaspot-bench-")
                )
                servers.append(peers.Postgres(directory, 1, None))
                stack.callback(servers[-1].stop)
                servers[-1].execute(schema())
            if size > 1:
                partition(servers)

            def seconds(measured: Sequence[peers.Postgres] = tuple(servers)) -> list[float]:
                time.sleep(0.3)
                return [tree_seconds(server.pid()) for server in measured]

            measure(
                args,
                f"PostgreSQL on {size}",
                [Endpoint(server.name, server.url) for server in servers],
                seconds,
            )
