#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""PostgreSQL publishes to dbaspot, which publishes to a second PostgreSQL, while all three are killed. Each must only
ever show whole transactions, and end with the same rows. SOAK=1 runs ten rounds.

    tests/stream/chain_test.py PROGRAM [TEST...]"""

import contextlib
import os
import random
import threading

from streams import BACKGROUND, STEADY, UNREACHABLE, ShardedCluster, expect_equal, lone_node, peer, wait_for, wire

ROUNDS = 10 if os.environ.get("SOAK") else 1
# PostgreSQL runs under an account of its own.
TRUSTING = ("--auth", "trust")
SCHEMA = """CREATE TABLE account (k int PRIMARY KEY, balance int, note text); CREATE TABLE entry (amount int);
ALTER TABLE entry REPLICA IDENTITY FULL; CREATE PUBLICATION p FOR ALL TABLES"""
CONTENTS = """SELECT (SELECT md5(string_agg(a::text, '' ORDER BY k)) FROM account a), count(*), sum(amount) FROM entry"""
DIFFERENCE = "SELECT sum(balance) - (SELECT coalesce(sum(amount), 0) FROM entry) FROM account"


def rows(server, text):
    with wire.Client(server) as client:
        return client.rows(text)


def attempt(server, text):
    with contextlib.suppress(*UNREACHABLE):
        return rows(server, text)
    return None


def write(server, stop, seed):
    """Entries have no key, so one that is applied twice shows."""
    chance = random.Random(seed)
    while not stop.is_set():
        with contextlib.suppress(*UNREACHABLE), wire.Client(server) as client:
            while not stop.wait(0.03):
                amount = chance.randrange(3)
                client.rows(f"UPDATE account SET balance = balance + {amount}, k = {chance.choice('+-')}k "
                            f"WHERE abs(k) = {chance.randrange(1, 21)}; INSERT INTO entry VALUES ({amount}); "
                            "DELETE FROM entry WHERE ctid = (SELECT ctid FROM entry WHERE amount = 0 OFFSET 3 LIMIT 1)")
        stop.wait(0.03)


def run_chain(middle, url, faults):
    with peer() as first, peer() as last:
        def await_progress():
            count = int(rows(first, CONTENTS)[0][1])
            wait_for(lambda: int(rows(last, CONTENTS)[0][1]) > count, "new rows at the end of the chain", 120)

        for server in (first, middle, last):
            rows(server, SCHEMA)
        rows(first, "ALTER TABLE account ALTER note SET STORAGE EXTERNAL; "  # updates then leave it out
                    "INSERT INTO account SELECT g, 0, repeat('n', g * 150) FROM generate_series(1, 20) g")
        stop = threading.Event()
        writer = BACKGROUND.submit(write, first, stop, 1)
        try:
            for server, source in ((middle, first.url), (last, url)):
                rows(server, f"CREATE SUBSCRIPTION s CONNECTION '{source}' PUBLICATION p")
                wait_for(lambda server=server: rows(server, "SELECT DISTINCT srsubstate FROM pg_subscription_rel") == [["r"]],
                         "the initial copy")
            await_progress()
            for fault in [*faults, lambda: (first.kill(), last.kill(), first.start(), last.start())] * ROUNDS:
                fault()
                await_progress()
                expect_equal([rows(server, DIFFERENCE) for server in (middle, last)], [[["0"]]] * 2)
        except wire.Failed:
            with open(f"{last.directory}/log", encoding="utf-8") as log:
                print(log.read()[-3000:])
            raise
        finally:
            stop.set()
            writer.result()
        wait_for(lambda: attempt(middle, CONTENTS) == rows(last, CONTENTS) == rows(first, CONTENTS), "equal rows")
        rows(first, "TRUNCATE account, entry")
        wait_for(lambda: rows(last, CONTENTS) == [[None, "0", None]], "empty tables")
        wait_for(lambda: rows(middle, "SELECT DISTINCT journal_bytes FROM dbaspot.logical_slots") == [["0"]], "an empty journal")


def test_one_node(program):
    with lone_node(program, *TRUSTING) as node:
        run_chain(node, node.url, [lambda: (node.kill(), node.launch(*TRUSTING).ready())])


def test_sharded(program):
    with ShardedCluster(program, flags=(*STEADY, *TRUSTING, "--dbaspot-shard-new-tables=on")) as cluster:
        counts = iter([5, 2] * ROUNDS)

        def reshard():
            count = next(counts)
            cluster.rows(f"ALTER TABLE account SET (shards = {count})")
            cluster.await_shards(f"count(*) FILTER (WHERE table_name = 'account') = {count}")

        follower = cluster.roles()[1]
        run_chain(follower, follower.url, [reshard, lambda: cluster.restart(cluster.leader())])


if __name__ == "__main__":
    wire.main()
