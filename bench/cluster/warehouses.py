# SPDX-License-Identifier: Apache-2.0
"""The part of bench/cluster/sharded that runs TPC-C on one capped server and on four."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Sequence

import peers
from growing import CPU_GROUPS, Cluster, Endpoint, capped
from tenancy import NODES, describe_ratios, tree_seconds

SHRINK = 100
WARM_UP_SECONDS = 4
SHARD_KEYS = {
    "warehouse": "w_id",
    "district": "d_w_id",
    "stock": "s_w_id",
    "customer": "c_w_id",
    "history": "h_w_id",
    "orders": "o_w_id",
    "new_order": "no_w_id",
    "order_line": "ol_w_id",
}


@dataclasses.dataclass
class Layout:
    title: str
    doors: Sequence[Endpoint]  # of warehouses 1, 2, ..., and then again from the first
    pids: Sequence[int]
    count_orders: Callable[[], int]


def workload(args: argparse.Namespace, *words: object) -> None:
    subprocess.run(
        [args.dbaspot, "workload", "tpcc", *map(str, words), "--quiet"],
        check=True,
        stdout=subprocess.DEVNULL,
    )


def load(args: argparse.Namespace, server: Endpoint, *flags: object) -> None:
    workload(
        args, "--load", server.url, "--warehouses", args.warehouses, "--shrink", SHRINK, *flags
    )


def orders_in(servers: Sequence[Endpoint], table: str = "district") -> Callable[[], int]:
    text = f"SELECT sum(d_next_o_id) FROM {table}"
    return lambda: sum(int(server.rows(text)[0][0]) for server in servers)


def dbaspot_layouts(args: argparse.Namespace, stack: contextlib.ExitStack) -> list[Layout]:
    """A node has less than a core, so it gets one thread, as in a container of that size."""
    flags = ("--threads=1", f"--max-connections={4 * args.warehouses}")
    alone, four = (stack.enter_context(Cluster(args.dbaspot, flags=flags)) for _ in range(2))
    load(args, alone.add())
    load(args, four.add(NODES), "--sharded", 1)
    four.await_shards(f"count(DISTINCT leader) = {NODES}")
    owners = [four.leader_of("warehouse", key) for key in range(1, args.warehouses + 1)]
    pids, orders = [node.process.pid for node in four.nodes], orders_in(four.nodes[:1])
    return [
        Layout("one server", alone.nodes, [alone.nodes[0].process.pid], orders_in(alone.nodes)),
        Layout("four nodes, terminals at their node", owners, pids, orders),
        Layout("four nodes, terminals anywhere", four.nodes, pids, orders),
    ]


def partition(servers: Sequence[peers.Postgres], width: int) -> None:
    """Each server keeps a range of warehouses, and reaches the others through foreign partitions.
    These commit one after the other, so a crash can leave a transaction half done."""
    for own, server in enumerate(servers):
        server.execute("CREATE EXTENSION postgres_fdw")
        for number, other in enumerate(servers):
            server.execute(
                f"CREATE SERVER s{number} FOREIGN DATA WRAPPER postgres_fdw "
                f"OPTIONS (host '127.0.0.1', port '{other.port}');"
                f"CREATE USER MAPPING FOR PUBLIC SERVER s{number}"
            )
        for table, key in SHARD_KEYS.items():
            server.execute(
                f"DELETE FROM {table} WHERE ({key} - 1) / {width} <> {own};"
                f"ALTER TABLE {table} RENAME TO own_{table};"
                f"CREATE TABLE {table} (LIKE own_{table}) PARTITION BY RANGE ({key})"
            )
            for number in range(len(servers)):
                bounds = f"FOR VALUES FROM ({number * width + 1}) TO ({(number + 1) * width + 1})"
                server.execute(
                    f"ALTER TABLE {table} ATTACH PARTITION own_{table} {bounds}"
                    if number == own
                    else f"CREATE FOREIGN TABLE {table}{number} PARTITION OF {table} {bounds} "
                    f"SERVER s{number} OPTIONS (table_name 'own_{table}')"
                )
    for server in servers:
        server.execute("VACUUM ANALYZE")


def postgres_layouts(args: argparse.Namespace, stack: contextlib.ExitStack) -> list[Layout]:
    servers = []
    for _ in range(NODES):
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="dbaspot-bench-"))
        servers.append(peers.Postgres(directory, 1, None))
        stack.callback(servers[-1].stop)
    doors = [Endpoint(server.name, server.url) for server in servers]
    for door in doors:
        load(args, door)
    width = -(-args.warehouses // NODES)
    partition(servers, width)
    owners = [doors[at // width] for at in range(args.warehouses)]
    pids, orders = [server.pid() for server in servers], orders_in(doors, "own_district")
    return [
        Layout("four PostgreSQL servers, terminals at their server", owners, pids, orders),
        Layout("four PostgreSQL servers, terminals anywhere", doors, pids, orders),
    ]


def measure(args: argparse.Namespace, layout: Layout) -> float:
    """Returns the new orders a second."""
    with contextlib.ExitStack() as stack:
        for pid in layout.pids:
            stack.enter_context(capped(pid, args.cap))
        running = stack.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(
            workload,
            args,
            *("--run", layout.doors[0].url, "--terminals", args.warehouses),
            *("--seconds", WARM_UP_SECONDS + args.seconds + 2),
            *("--nodes", " ".join(door.url for door in layout.doors)),
        )
        time.sleep(WARM_UP_SECONDS)
        orders, began = layout.count_orders(), time.monotonic()
        before = [tree_seconds(pid) for pid in layout.pids]
        time.sleep(args.seconds)
        orders, seconds = layout.count_orders() - orders, time.monotonic() - began
        used = [tree_seconds(pid) - then for pid, then in zip(layout.pids, before, strict=True)]
        running.result()
    shares = ", ".join(f"{cpu / seconds / args.cap:.0%}" for cpu in used)
    print(f"{layout.title}: {orders / seconds:.0f} new orders a second; of the caps {shares}")
    return orders / seconds


def tpcc(args: argparse.Namespace) -> None:
    """A machine's speed drifts, so each ratio compares two runs of the same round."""
    if not os.access(CPU_GROUPS, os.W_OK):
        print(f"tpcc is left out: it needs to write to {CPU_GROUPS}")
        return
    with contextlib.ExitStack() as stack:
        layouts = dbaspot_layouts(args, stack) + postgres_layouts(args, stack)
        rounds = [[measure(args, layout) for layout in layouts] for _ in range(args.repeats)]
    for at, layout in enumerate(layouts):
        print(f"{layout.title}: median {statistics.median(rates[at] for rates in rounds):.0f}")
    for at in (1, 2):
        for base in (0, at + 2):
            ratios = describe_ratios([rates[at] / rates[base] for rates in rounds])
            print(f"{layouts[at].title}, over {layouts[base].title}: {ratios}")
